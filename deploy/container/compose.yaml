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
  command: >-
    valkey-server --cluster-enabled yes --appendonly yes --maxmemory-policy noeviction --min-replicas-to-write 1
    --cluster-require-full-coverage no --cluster-node-timeout 5000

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
  redis-4: { <<: *redis, networks: { default: { ipv4_address: 172.30.77.14 } }, volumes: ["redis-4:/data"] }
  redis-5: { <<: *redis, networks: { default: { ipv4_address: 172.30.77.15 } }, volumes: ["redis-5:/data"] }
  redis-6: { <<: *redis, networks: { default: { ipv4_address: 172.30.77.16 } }, volumes: ["redis-6:/data"] }
  redis-7: { <<: *redis, networks: { default: { ipv4_address: 172.30.77.17 } }, volumes: ["redis-7:/data"] }
  redis-8: { <<: *redis, networks: { default: { ipv4_address: 172.30.77.18 } }, volumes: ["redis-8:/data"] }
  redis-9: { <<: *redis, networks: { default: { ipv4_address: 172.30.77.19 } }, volumes: ["redis-9:/data"] }

  # Forms a Redis Cluster of three shards, each with a primary and two replicas. It skips the steps that are already done.
  redis-cluster:
    image: valkey/valkey:8
    depends_on: [redis-1, redis-2, redis-3, redis-4, redis-5, redis-6, redis-7, redis-8, redis-9]
    command:
      - sh
      - -ec
      - |
        cli() { valkey-cli -h "$${1%:*}" -p "$${1#*:}" $$2; }
        replies() { cli "$$1" "$$2" | grep -q "$$3"; }
        retry() {
          for attempt in $$(seq 300); do "$$@" && return; sleep 1; done
          echo "failed $$attempt times: $$*" >&2
          return 1
        }
        add_replicas() {
          member=$$1
          shift
          myself=$$(cli $$member "cluster nodes" | grep myself)
          primary=$$(echo "$$myself" | awk '{ print ($$4 == "-" ? $$1 : $$4) }')
          bus_port=$$(echo "$$myself" | sed -E 's/.*@([0-9]+).*/\1/')
          for server; do
            retry replies $$server ping PONG
            # A server that has a primary or slots keeps its role.
            replies $$server "cluster nodes" 'myself,master.*connected$$' || continue
            # `--cluster add-node` would write to the new server, which min-replicas-to-write forbids.
            cli $$server "cluster meet $${member%:*} $${member#*:} $$bus_port"
            retry replies $$server "cluster replicate $$primary" OK
          done
        }
        set -- 172.30.77.11:6379 172.30.77.12:6379 172.30.77.13:6379
        for server; do retry replies $$server ping PONG; done
        replies $$1 "cluster info" slots_assigned:16384 || valkey-cli --cluster create "$$@" --cluster-yes
        add_replicas $$1 172.30.77.14:6379 172.30.77.17:6379
        add_replicas $$2 172.30.77.15:6379 172.30.77.18:6379
        add_replicas $$3 172.30.77.16:6379 172.30.77.19:6379

# The servers have fixed addresses, because members of a Redis Cluster find each other by IP address.
networks:
  default:
    ipam: { config: [{ subnet: 172.30.77.0/24 }] }

volumes:
  {
    certificates,
    mon-1,
    mon-2,
    mon-3,
    redis-1,
    redis-2,
    redis-3,
    redis-4,
    redis-5,
    redis-6,
    redis-7,
    redis-8,
    redis-9,
  }
