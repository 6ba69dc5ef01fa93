using RaftKv.Findings;

// Findings.dll PACKAGE NODE NODES: serves a store. Node 0 is the client, which checks that nothing is lost.
var (node, nodes) = (int.Parse(args[1]), int.Parse(args[2]));
return node == 0 ? await Client.RunAsync(nodes) : await Server.RunAsync(args[0] switch
{
    "litedb" => new LiteDbStore("/data/lite.db"),
    "zonetree" => new ZoneTreeStore("/data/zonetree"),
    "dbreeze" => new DBreezeStore("/data/dbreeze"),
    "faster" => new FasterStore("/data/faster"),
    "dotnext" => new DotNextStore(node, nodes),
    "kommander" => new KommanderStore(node, nodes),
    _ => throw new ArgumentException($"There is no package {args[0]}."),
});
