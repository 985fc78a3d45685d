# The lab for docker-compose.yml: the program, built by the same script as on a learner's machine. Runs use the stores of
# the compose file. The programs of Postgres and Redis are here for homework, which starts a store of its own for each
# attempt.

FROM rust:1-bookworm AS build
WORKDIR /src
COPY . .
RUN scripts/build --release

FROM debian:bookworm-slim
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates curl postgresql redis-server \
    && rm -rf /var/lib/apt/lists/* /var/lib/postgresql/* \
    && useradd --system --create-home aegis \
    && install --directory --owner aegis /data
COPY --from=build /src/target/release/aegis /usr/local/bin/aegis
# Also for `docker exec`, so that each `aegis` uses the container's data.
ENV AEGIS_DATA_DIR=/data
USER aegis
EXPOSE 3000
# Listen on all addresses of the container. The published port decides who can connect.
CMD ["aegis", "serve", "--host", "0.0.0.0", "--port", "3000"]
