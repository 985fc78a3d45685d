# The lab on shared stores: one Postgres and five Redis nodes that all runs use. Faults that need a store's
# process, such as a failover, are not applicable here, and own locks do not work. The README has the commands for
# the whole lab in one container.
#
# Run `docker compose up --build`, then open http://localhost:3000

x-redis: &redis
  image: redis:7-bookworm
  # The nodes persist no data. Without this tmpfs, Docker would leave an anonymous volume behind for each node.
  tmpfs: /data
  # The settings of the lab's private nodes: no persistence, prompt expiry, keyspace notifications, no eviction.
  command: ["redis-server", "--save", "", "--hz", "100", "--notify-keyspace-events", "KEA", "--maxmemory-policy", "noeviction"]
  healthcheck:
    test: ["CMD", "redis-cli", "ping"]
    interval: 2s
    timeout: 2s
    retries: 30
  restart: unless-stopped

services:
  postgres:
    image: postgres:17-bookworm
    # The largest cell of the failure matrix has 50 replicas and needs up to 455 connections.
    command: ["postgres", "-c", "max_connections=600"]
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
    restart: unless-stopped

  redis-1:
    <<: *redis
  redis-2:
    <<: *redis
  redis-3:
    <<: *redis
  redis-4:
    <<: *redis
  redis-5:
    <<: *redis

  # etcd and ZooKeeper are optional: only three strategies need them. docs/installation.md shows how to start them.
  etcd:
    profiles: [coordinators]
    image: quay.io/coreos/etcd:v3.5.17
    tmpfs: /data
    environment:
      ETCD_DATA_DIR: /data/etcd
      ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd:2379
      # A short heartbeat interval and election timeout let etcd grant leases as short as one second.
      ETCD_HEARTBEAT_INTERVAL: "20"
      ETCD_ELECTION_TIMEOUT: "100"
      ETCD_AUTO_COMPACTION_RETENTION: 5m
    restart: unless-stopped

  zookeeper:
    profiles: [coordinators]
    image: zookeeper:3.8
    environment:
      ZOO_TICK_TIME: "50"
      ZOO_MAX_CLIENT_CNXNS: "0"
      ZOO_ADMINSERVER_ENABLED: "false"
      ZOO_CFG_EXTRA: maxSessionTimeout=86400000
    restart: unless-stopped

  aegis:
    build:
      context: .
      dockerfile: server/Dockerfile
    # An init process reaps orphaned processes and forwards signals.
    init: true
    environment:
      AEGIS_POSTGRES_URL: postgres://aegis:aegis@postgres:5432/postgres
      AEGIS_REDIS_URLS: redis://redis-1:6379,redis://redis-2:6379,redis://redis-3:6379,redis://redis-4:6379,redis://redis-5:6379
      AEGIS_ETCD_URL: ${AEGIS_ETCD_URL:-}
      AEGIS_ZOOKEEPER: ${AEGIS_ZOOKEEPER:-}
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
      redis-1:
        condition: service_healthy
      redis-2:
        condition: service_healthy
      redis-3:
        condition: service_healthy
      redis-4:
        condition: service_healthy
      redis-5:
        condition: service_healthy
    healthcheck:
      test: ["CMD", "curl", "--fail", "--silent", "--max-time", "2", "http://127.0.0.1:3000/healthz"]
      interval: 5s
      timeout: 3s
      retries: 12
    # On shutdown, the lab takes up to 30 seconds to save its open sessions.
    stop_grace_period: 40s
    restart: unless-stopped

volumes:
  postgres:
  aegis:
