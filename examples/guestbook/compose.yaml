# A guestbook: nginx in front of a web program, which uses PostgreSQL and Redis.
# docs/start/compose.md walks through it.

services:
  nginx:
    image: nginx:1.27
    restart: unless-stopped
    ports:
      - "${GUESTBOOK_PORT:-8080}:80"
    volumes:
      - ./nginx.conf:/etc/nginx/conf.d/default.conf:ro
    depends_on:
      - web
    healthcheck:
      test: ["CMD-SHELL", "test -s /var/run/nginx.pid"]
      interval: 2s
    deploy:
      replicas: 2

  web:
    build: ./web
    image: guestbook-web:${WEB_VERSION}
    restart: unless-stopped
    environment:
      DATABASE_URL: postgresql://postgres@db/postgres
      REDIS_URL: redis://cache
    secrets:
      - cache-password
      - db-password
      - signing-key
    depends_on:
      db:
        condition: service_healthy
      cache:
        condition: service_started
    healthcheck:
      test: ["CMD", "bash", "-c", "</dev/tcp/127.0.0.1/8000"]
      interval: 2s
    deploy:
      replicas: 2

  db:
    image: postgres:15
    restart: unless-stopped
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/db-password
    secrets:
      - db-password
    volumes:
      - db-data:/var/lib/postgresql/data
    healthcheck:
      test: ["CMD", "pg_isready", "--host", "127.0.0.1", "--username", "postgres"]
      interval: 2s
    stop_grace_period: 1m

  cache:
    image: redis:7
    restart: unless-stopped
    command:
      - sh
      - -c
      - exec docker-entrypoint.sh redis-server --save "" --requirepass "$$(cat /run/secrets/cache-password)"
    secrets:
      - cache-password
    # The image has a volume here, which would keep the cache on its host.
    tmpfs: /data

volumes:
  db-data:

secrets:
  cache-password:
    environment: CACHE_PASSWORD
  db-password:
    environment: DB_PASSWORD
  signing-key:
    environment: SIGNING_KEY
