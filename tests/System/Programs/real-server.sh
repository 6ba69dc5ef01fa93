# Runs an unchanged server on loopback until its input ends, and prints a line when the server is ready.
#   real-server.sh postgres|rabbitmq PROGRAMS PORT      RabbitMQ takes the next two ports, too.
kind=$1 programs=$2 port=$3
folder=$(mktemp -d) && cd "$folder" || exit 1
started=

finish() {
    for each in $started; do
        kill "$each" 2>/dev/null
        wait "$each"
    done
    rm -rf "$folder"
}

trap finish EXIT
trap 'exit 1' HUP INT TERM PIPE
if [ "$kind" = postgres ]; then
    user=
    if [ "$(id -u)" = 0 ]; then
        chown nobody .
        user='setpriv --reuid nobody --regid nogroup --clear-groups'
    fi
    create="$user $programs/initdb -D data -U postgres -A trust --no-sync --locale=C.UTF-8"
    $create --locale-provider=icu --icu-locale=en-US >log 2>&1 || $create >log 2>&1
    $user "$programs/postgres" -D data -h 127.0.0.1 -p "$port" -k "$folder" -c fsync=off >>log 2>&1 </dev/null &
    ready='ready to accept connections'
else
    export HOME="$folder" ERL_EPMD_ADDRESS=127.0.0.1 ERL_EPMD_PORT=$((port + 1)) RABBITMQ_DIST_PORT=$((port + 2)) \
        RABBITMQ_NODENAME=test@localhost RABBITMQ_NODE_IP_ADDRESS=127.0.0.1 RABBITMQ_NODE_PORT="$port" \
        RABBITMQ_CONF_ENV_FILE="$folder/none" RABBITMQ_CONFIG_FILE="$folder/none.conf" RABBITMQ_LOGS=- \
        RABBITMQ_ENABLED_PLUGINS_FILE="$folder/plugins" RABBITMQ_MNESIA_BASE="$folder" RABBITMQ_LOG_BASE="$folder" \
        RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS='+S 1 +sbwt none -kernel inet_dist_use_interface {127,0,0,1}'
    epmd </dev/null >/dev/null 2>&1 &
    started=$!
    "$programs/rabbitmq-server" >log 2>&1 </dev/null &
    ready='Server startup complete'
fi
server=$!
started="$server $started"
polls=0
until grep -qs "$ready" log; do
    polls=$((polls + 1))
    [ $polls -lt 3000 ] && kill -0 "$server" 2>/dev/null || { cat log >&2; exit 1; }
    sleep 0.1
done
echo ready
read -r _
