# The whole lab. Each run starts its own stores inside the container `aegis`, and `postgres` keeps your progress.
#
# Run `docker compose up --build`, then open http://localhost:3000

services:
  postgres:
    # Existing volumes open only with this major version.
    image: postgres:17-bookworm
    environment:
      POSTGRES_USER: aegis
      POSTGRES_PASSWORD: aegis
      POSTGRES_DB: aegis
    volumes:
      - postgres:/var/lib/postgresql/data
    healthcheck:
      # Check over TCP: the Unix socket already answers while the image is still creating the database.
      test: ["CMD", "pg_isready", "--host", "127.0.0.1", "--username", "aegis", "--dbname", "aegis"]
      interval: 2s
      timeout: 2s
      retries: 30

  aegis:
    build:
      context: .
      dockerfile: server/Dockerfile
      args:
        # To host a class, write `release`, which takes longer to build and runs faster.
        PROFILE: quick-build
    # An init process reaps orphaned processes and forwards signals.
    init: true
    environment:
      # Learners, progress and runs are stored in a separate database, which no fault touches.
      AEGIS_DATABASE_URL: postgres://aegis:aegis@postgres:5432/aegis
    ports:
      # Publish the port only on this machine: the lab has no login, and runs SQL and Lua for every visitor.
      - "127.0.0.1:3000:3000"
    volumes:
      - aegis:/data
    depends_on:
      postgres:
        condition: service_healthy
    healthcheck:
      test: ["CMD", "curl", "--fail", "--silent", "--max-time", "2", "http://127.0.0.1:3000/healthz"]
      interval: 5s
      timeout: 3s
      retries: 12
    # On shutdown, the lab takes up to 30 seconds to save its open sessions.
    stop_grace_period: 40s

volumes:
  postgres:
  aegis:
