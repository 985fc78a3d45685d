# The whole lab, built by the same script as on a learner's machine. It starts private stores inside the container.
# Python is here for own locks.

FROM rust:1-bookworm AS build
RUN rustup target add wasm32-unknown-unknown
WORKDIR /src
# .dockerignore lists what this copies.
COPY . .
# `release` is optimised. `quick-build` builds sooner, and runs more slowly.
ARG PROFILE=release
# The libraries stay compiled from one build to the next. Cargo compares only modification times, and would also reuse
# the lab's own crates if another checkout built them later.
RUN --mount=type=cache,id=aegis-registry,target=/usr/local/cargo/registry,sharing=locked \
    --mount=type=cache,id=aegis-target,target=/src/target,sharing=locked \
    touch app/src/lib.rs crates/*/src/lib.rs frontend/src/lib.rs server/src/lib.rs server/build.rs \
    && scripts/build --profile "$PROFILE" \
    && cp "target/$PROFILE/aegis" /aegis

FROM debian:bookworm-slim
# Existing volumes open only with Postgres 15, so a newer Debian must still install that version.
# The slim image lacks a folder for manual pages that the installation of Java may need.
RUN mkdir -p /usr/share/man/man1 \
    && apt-get update \
    && apt-get install -y --no-install-recommends \
        ca-certificates curl etcd-server postgresql-15 python3 python3-pip redis-server zookeeper \
    && rm -rf /var/lib/apt/lists/* /var/lib/postgresql/* \
    && useradd --system --create-home aegis \
    && install --directory --owner aegis /data
COPY --from=build /aegis /usr/local/bin/aegis
# Also for `docker exec`, so that each `aegis` uses the container's data.
ENV AEGIS_DATA_DIR=/data
USER aegis
EXPOSE 3000
# Listen on all addresses of the container. The published port decides who can connect.
CMD ["aegis", "serve", "--host", "0.0.0.0", "--port", "3000"]
