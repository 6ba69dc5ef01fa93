namespace RaftKv.Node.Commands;

/// <summary>The examples in the help. A command shows the first few that use it, so the order matters.</summary>
internal static class NodeExamples
{
    public const string All = """
        raftkv cluster
        raftkv client put greeting hello
        raftkv client get greeting
        raftkv client status --endpoints host1:7001,host2:7001
        raftkv snapshot save backups/ --keep 7
        raftkv completion bash > ~/.raftkv.bash
        raftkv cluster --nodes 5 --data trial --etcd-port 2379
        raftkv cluster kill leader
        raftkv cluster restart 2
        raftkv client scan shop/ --limit 10 --json
        raftkv client watch shop/ --prefix
        raftkv client lock nightly -- ./report.sh --all
        raftkv client put photo --value-file photo.jpg
        raftkv client put workers/1 alive --lease 2a
        raftkv client get photo --raw > photo.jpg
        raftkv client append greeting !
        raftkv client delete greeting
        raftkv client delete cache/ --prefix
        raftkv client user add alice --no-password
        raftkv client user grant-role alice shop
        raftkv client user list --endpoints http://127.0.0.1:2379 --user root
        raftkv client role add shop
        raftkv client role grant-permission shop readwrite shop/ --prefix
        raftkv client auth enable
        raftkv client cas owner bob --expect alice
        raftkv client txn if owner=bob then put:door=open else get:owner
        raftkv client lease grant 30
        raftkv client lease keep-alive 2a
        raftkv client lease show 2a
        raftkv client lease revoke 2a
        raftkv client member add 4 host4:7001
        raftkv client member remove 1
        raftkv client transfer 2
        raftkv client shards move 1 2 3 4
        raftkv client demo --clients 3 --history demo.jsonl
        raftkv snapshot verify backups/monday
        raftkv snapshot restore backups/monday --config node.json
        raftkv snapshot convert backups/monday backups/sharded --shards 64
        raftkv init --config node.json
        raftkv serve --config node.json
        raftkv serve --config node4.json --join
        raftkv certs pki --host host1 --host host2 --host host3
        raftkv bench --op put --clients 64 --seconds 10
        """;
}
