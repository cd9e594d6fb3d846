# Three brokers that share a Redis Cluster, on one machine: docker compose --file deploy/container/compose.yaml up
name: mon

x-broker: &broker
  image: mon
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 1m
  depends_on:
    certificates: { condition: service_completed_successfully }
    redis-cluster: { condition: service_completed_successfully }
  # Each broker has its certificate in a folder named after it.
  command: [sh, -c, "cd /etc/mon/$$HOSTNAME && exec mon-broker --node-id $$HOSTNAME"]
  environment:
    MON_LISTEN_ADDRESS: 0.0.0.0
    MON_TLS_CERT_FILE: broker.pem
    MON_TLS_KEY_FILE: broker.key
    MON_TLS_CLIENT_CA_FILE: ../ca.pem
    MON_ACCESS_ADMIN_TOKEN_FILE: ../admin.token
    MON_CLUSTER_BOOTSTRAP: "true"
    MON_CLUSTER_JOIN: mon-1:7401,mon-2:7401,mon-3:7401
    MON_CLUSTER_LISTEN_ADDRESS: 0.0.0.0
    MON_CLUSTER_TLS_CERT_FILE: broker.pem
    MON_CLUSTER_TLS_KEY_FILE: broker.key
    MON_CLUSTER_TLS_CA_FILE: ../ca.pem
    MON_STORE_KIND: redis
    MON_STORE_REDIS_NODES: 172.30.77.11:6379,172.30.77.12:6379,172.30.77.13:6379

x-redis: &redis
  image: valkey/valkey:8
  restart: unless-stopped
  command: valkey-server --cluster-enabled yes --appendonly yes --maxmemory-policy noeviction

services:
  mon-1:
    <<: *broker
    build: { context: ../.., dockerfile: deploy/container/Dockerfile }
    hostname: mon-1
    ports: ["7400:7400", "7480:7480"]
    volumes: ["certificates:/etc/mon:ro", "mon-1:/var/lib/mon"]
  mon-2:
    <<: *broker
    hostname: mon-2
    ports: ["7410:7400", "7481:7480"]
    volumes: ["certificates:/etc/mon:ro", "mon-2:/var/lib/mon"]
  mon-3:
    <<: *broker
    hostname: mon-3
    ports: ["7420:7400", "7482:7480"]
    volumes: ["certificates:/etc/mon:ro", "mon-3:/var/lib/mon"]

  # Creates the CA and the admin token on the first start, and issues the brokers' certificates on every start.
  certificates:
    image: mon
    volumes: ["certificates:/etc/mon"]
    command:
      - sh
      - -ec
      - |
        test -e /etc/mon/ca.key || monctl tls init --out /etc/mon
        for broker in mon-1 mon-2 mon-3; do
          monctl tls issue broker $$broker --host $$broker --host localhost --ca-dir /etc/mon --out /etc/mon/$$broker --force
        done

  redis-1: { <<: *redis, networks: { default: { ipv4_address: 172.30.77.11 } }, volumes: ["redis-1:/data"] }
  redis-2: { <<: *redis, networks: { default: { ipv4_address: 172.30.77.12 } }, volumes: ["redis-2:/data"] }
  redis-3: { <<: *redis, networks: { default: { ipv4_address: 172.30.77.13 } }, volumes: ["redis-3:/data"] }

  # Forms a Redis Cluster from the three servers on the first start.
  redis-cluster:
    image: valkey/valkey:8
    depends_on: [redis-1, redis-2, redis-3]
    command:
      - sh
      - -ec
      - |
        until valkey-cli -h 172.30.77.13 ping; do sleep 1; done
        valkey-cli -h 172.30.77.11 cluster info | grep -q cluster_slots_assigned:16384 ||
          valkey-cli --cluster create 172.30.77.11:6379 172.30.77.12:6379 172.30.77.13:6379 --cluster-yes

# The servers have fixed addresses, because members of a Redis Cluster find each other by IP address.
networks:
  default:
    ipam: { config: [{ subnet: 172.30.77.0/24 }] }

volumes: { certificates, mon-1, mon-2, mon-3, redis-1, redis-2, redis-3 }
