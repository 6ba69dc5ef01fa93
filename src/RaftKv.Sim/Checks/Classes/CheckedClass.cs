using RaftKv.Classes;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>
/// The class that the servers of a seed host. After each call, it compares a server's instance with that of the first
/// server that has run the command. It compares that first one with a copy that has just loaded its snapshot, so that
/// a mistake shows at once, and not only after a restart at the right moment.
/// </summary>
internal sealed class CheckedClass(ScenarioRun run, ClassUnderTest tested) : IHostedClass
{
    private const string Copy = "a server that has just loaded its snapshot";

    private readonly ClassMistakes _mistakes = new(tested);
    private readonly List<Outcome> _commands = [];
    private InstanceState? _initial;

    public string Name => tested.Class.Name;

    /// <summary>The state after the last command that any server has run; null before the first.</summary>
    public InstanceState? Latest => _commands.LastOrDefault()?.State;

    private string Server => run.World.Scheduler.Current?.Name ?? "a server";

    public string? WhyUnknown(KvRequest request) => tested.Class.WhyUnknown(request);

    public IHostedInstance Create()
    {
        _initial ??= new InstanceState(tested.Class.Create());
        var created = new CheckedInstance(this, tested.Class.Create());
        if (created.State.DifferenceFrom(_initial) is { } difference)
            Fail(_mistakes.Explain(tested.Constructor, []), $"two new instances differ in {difference}");
        return created;
    }

    public IHostedInstance Load(ReadOnlyMemory<byte> state) => new CheckedInstance(this, tested.Class.Load(state));

    private static Outcome Observe(ReplicatedClass.Instance instance, KvRequest call, string server)
    {
        KvResult result;
        try
        {
            result = instance.Run(call);
        }
        catch (InvalidOperationException failure)
        {
            result = KvResult.Rejected($"{failure.Message}\n{failure.InnerException?.StackTrace}");
        }

        return new Outcome(server, result, new InstanceState(instance));
    }

    private Outcome Check(ReplicatedClass.Instance instance, InstanceState before, KvRequest call, long commands)
    {
        var own = Observe(instance, call, Server);
        var isFirst = call.IsReadOnly || commands >= _commands.Count;
        var other = isFirst ? Observe(tested.Class.Load(before.Snapshot), call, Copy) : _commands[(int)commands];
        var step = $"{(call.IsReadOnly ? "the query" : $"command {commands + 1},")} {tested.Describe(call)}";
        var change = before.DifferenceFrom(own.State);
        if (call.IsReadOnly && change is not null)
            run.Fail(ClassMistakes.WritingQuery, $"{step} changes {change}. Remove [Query], or the change.");
        if (DifferenceOf(own, other, call) is { } difference)
        {
            var forgotten = before.FieldsUnlike(new InstanceState(tested.Class.Load(before.Snapshot)));
            Fail(
                _mistakes.Explain(tested.Scans[tested.Class.MethodOf(call)], forgotten),
                $"after {step}, {own.Server} and {other.Server} differ in {difference}");
        }

        if (own.Result.Status != KvStatus.Ok)
            run.Fail("a method throws nothing but CommandRefusedException", $"in {step}, {own.Result.Detail}");
        if (!own.Result.Succeeded && change is not null)
            run.Fail("a refused command changes nothing", $"{step} throws after it has changed {change}");
        tested.Called?.Invoke(tested.Class.MethodOf(call), own.Result.Succeeded);
        if (isFirst && !call.IsReadOnly)
            Add(own, step);
        return own;
    }

    /// <summary>Keeps the first outcome of a command, and checks its state.</summary>
    private void Add(Outcome first, string step)
    {
        _commands.Add(first);
        var restored = tested.Class.Load(first.State.Snapshot);
        if (first.State.DifferenceFrom(new InstanceState(restored)) is { } lost)
            run.Fail(ClassMistakes.ForgottenField, $"after {step}, {first.Server} and {Copy} differ in {lost}");
        // On the copy, so that an invariant cannot change a server.
        foreach (var (name, _) in tested.Invariants.Where(invariant => !invariant.Holds(restored.Value)))
            run.Fail(name, $"it does not hold after {step}");
    }

    private string? DifferenceOf(Outcome own, Outcome other, KvRequest call) => own.State.DifferenceFrom(other.State)
        ?? (ClassHistory.AreEqual(own.Result, other.Result)
            ? null
            : "the result: "
                + InstanceState.Contrast(tested.Describe(call, own.Result), tested.Describe(call, other.Result)));

    private void Fail((string Property, string Advice) mistake, string difference) =>
        run.Fail(mistake.Property, $"{difference}. {mistake.Advice}");

    private sealed record Outcome(string Server, KvResult Result, InstanceState State);

    private sealed class CheckedInstance(CheckedClass checks, ReplicatedClass.Instance instance) : IHostedInstance
    {
        public InstanceState State { get; private set; } = new(instance);

        public KvResult Run(KvRequest request, long commands)
        {
            var outcome = checks.Check(instance, State, request, commands);
            State = outcome.State;
            return outcome.Result;
        }

        public byte[] Save() => State.Snapshot;
    }
}
