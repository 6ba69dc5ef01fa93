using RaftKv.Classes;
using RaftKv.KeyValue;
using RaftKv.Sim;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>One instance of a class notices the faults that servers could have.</summary>
public sealed class ClassHistoryTests
{
    private readonly ScenarioRun _run = new(Schedule.Of(1), recordsTrace: false, recordsIncidents: false, null);
    private readonly ClassInstance _server = Ledger.Test.Older[0].Create();
    private readonly ClassHistory _history;

    public ClassHistoryTests() => _history = new ClassHistory(_run, Ledger.Test);

    [Theory]
    [InlineData("none", null)]
    [InlineData("stale", "linearizability")]
    [InlineData("lost", "linearizability")]
    [InlineData("doubled", "a command is applied once")]
    [InlineData("denied", "a failed call is not applied")]
    public void A_fault_of_the_servers_violates_a_property(string fault, string? property)
    {
        var book = _history.Begin(1, RequestOf(nameof(Ledger.Book), 0, 5, "rent"));
        var command = new KvCommand(book.Request, new ClientId(1), new RequestId(1), new RequestId(1));
        _history.Sending(command);
        var old = Ledger.Test.Older[0].Create();
        var result = (fault == "lost" ? old : _server).Run(book.Request).Result;
        if (fault != "lost")
            _history.Applied(new(1), command, result);
        if (fault == "doubled")
            _server.Run(book.Request);
        if (fault == "denied")
            book.HasFailed = true;
        else
            _history.Return(book, result);
        var read = _history.Begin(2, RequestOf(nameof(Ledger.BalanceOf), 0));
        _history.Return(read, (fault == "stale" ? old : _server).Run(read.Request).Result);

        _history.Judge(new InstanceState(_server), withoutDrift: state => state);
        Assert.Equal(property, _run.World.Failure?.Property);
        Assert.Equal(property == "linearizability", _run.Result().Contradiction.Count > 0);
        Assert.All(_run.Result().Contradiction, call => Assert.Matches(@"^c(1\.1|2\.2)$", call.Name));
    }

    private static KvRequest RequestOf(string name, params object[] arguments) =>
        Ledger.Test.Class.Methods.Single(method => method.Info.Name == name).Encode(arguments, Ledger.Test.Class.Rules);
}
