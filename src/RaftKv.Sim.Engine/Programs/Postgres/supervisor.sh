# Runs a private PostgreSQL server. Each line of input restarts it with the data that it had at first. At the end of the
# input, the script stops the server and deletes its folder. So it also cleans up after a simulator that was killed.
programs=$1 temp=$2 database=$3 functions=$4
folder= server=

stop() {
    # A server that is just starting ignores the signal.
    while [ -n "$server" ] && kill -QUIT "$server" 2>/dev/null; do sleep 0.005; done
    server=
}

finish() {
    trap '' HUP TERM PIPE
    stop
    [ -z "$folder" ] || rm -rf "$folder"
}

fail() {
    cat log >&2
    exit 1
}

create() {
    "$programs/initdb" -D first -U simulator_admin -A trust -E UTF8 --no-sync --wal-segsize=1 "$@" >log 2>&1
}

run_sql() {
    printf '%s\n' "$2" | "$programs/postgres" --single -j -D first -c exit_on_error=on "$1" >/dev/null 2>log || fail
}

trap finish EXIT
trap 'exit 1' HUP TERM PIPE
trap '' INT
name=raftkv-sim-postgres.XXXXXX
folder=$(mktemp -d "$temp/$name" 2>/dev/null || mktemp -d "/tmp/$name") && cd "$folder" || exit 1
echo "$folder"

# Few machines have the C library's locale en_US. Before version 15, PostgreSQL cannot use that of ICU.
create --locale=C.UTF-8 --locale-provider=icu --icu-locale=en-US || create --locale=C.UTF-8 || fail
cat >first/postgresql.conf <<END
listen_addresses = ''
unix_socket_directories = '$folder'
dynamic_shared_memory_type = mmap
shared_buffers = 32MB
timezone = UTC
fsync = off
full_page_writes = off

# Nothing runs in the background.
autovacuum = off
bgwriter_lru_maxpages = 0
checkpoint_timeout = 1d
max_parallel_workers = 0
max_parallel_workers_per_gather = 0
max_logical_replication_workers = 0
jit = off

# The log tells the simulator when a session has found no deadlock and waits for a lock.
deadlock_timeout = 1ms
log_lock_waits = on
log_min_messages = log
log_min_error_statement = panic
log_error_verbosity = terse

# The simulator applies these in place of the real time-outs.
simulated.statement_timeout = 0
simulated.lock_timeout = 0
simulated.idle_in_transaction_session_timeout = 0
END
for each in template0 template1 postgres; do run_sql "$each" "$functions"; done
# A superuser could write real files and reach real servers.
run_sql postgres 'CREATE ROLE postgres LOGIN CREATEDB CREATEROLE; ALTER DATABASE postgres OWNER TO postgres'
[ "$database" = postgres ] || run_sql postgres "CREATE DATABASE \"$database\" OWNER postgres"
touch stamp
cp -a first data || exit 1

while read -r _; do
    stop
    # Restore only what has changed. Most of the files never do.
    find data -mindepth 1 \( -type f -newer stamp -o -type d -empty \) -delete
    cp -an first/. data 2>log
    : >data/simulated_clocks
    "$programs/postgres" -D data </dev/null >log 2>&1 &
    server=$!
    until grep -qs '^ready' data/postmaster.pid; do
        kill -0 "$server" 2>/dev/null || fail
        sleep 0.005
    done
    echo ready
done
