// The service that the tests start. It counts its calls in the store, in a class or in a state machine.
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Extensions;
using RaftKv.WebTests;

var builder = WebApplication.CreateSlimBuilder(args);
builder.Logging.ClearProviders();

// The settings of a deployment, which no test may use.
builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
{
    ["Raft:Id"] = "2",
    ["Raft:Members:1"] = "127.0.0.1:1",
    ["Raft:Members:2"] = "127.0.0.1:2",
    ["Raft:Start"] = "Auto",
    ["Raft:CaFile"] = "absent/ca.crt",
    ["Raft:CertFile"] = "absent/node.crt",
    ["Raft:KeyFile"] = "absent/node.key",
});

var raft = builder.Configuration.GetSection("Raft");
Delegate count;
switch (builder.Configuration["Kind"])
{
    case "store":
        builder.Services.AddRaftKvServer(raft);
        count = async (Clerk store) => (await store.UpdateStringAsync("calls", calls => $"{calls}."))!.Length;
        break;
    case "class":
        builder.Services.AddReplicated<Tally>(raft);
        count = (ReplicatedClient<Tally> tally) => tally.CallAsync(each => each.Add());
        break;
    default:
        builder.Services.AddAsyncStateMachine(raft, (_, _) => new Counter());
        count = async (HostedGroups<int> counter, CancellationToken aborted) =>
            (await counter.ProposeAsync(GroupId.First, new byte[1], aborted)).Result;
        break;
}

var app = builder.Build();
app.MapGet("/count", count);
app.Run();
