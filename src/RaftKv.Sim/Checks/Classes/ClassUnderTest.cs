using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using RaftKv.Classes;
using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>A replicated class with the calls that clients draw, and the invariants of its state.</summary>
internal sealed record ClassUnderTest
{
    /// <summary>The most characters of a call in a message.</summary>
    private const int Shown = 300;

    private IReadOnlyList<string> _excused = [];

    /// <exception cref="NotSupportedException">A host would refuse the class.</exception>
    public ClassUnderTest(Type type)
    {
        Class = ReplicatedClass.ForServer(type);
        DrawsAwkward = Class.Schema is not null;
        Scan();
    }

    public ReplicatedClass Class { get; }

    public CodeScan Constructor { get; private set; }

    public IReadOnlyDictionary<ClassMethod, CodeScan> Scans { get; private set; }

    public IEnumerable<CodeScan> AllScans => Scans.Values.Prepend(Constructor);

    public IReadOnlyList<(ClassMethod Method, Func<IDecisions, KvRequest> Draw)> Calls { get; private init; } = [];

    public IReadOnlyList<(string Name, Func<object, bool> Holds)> Invariants { get; init; } = [];

    /// <summary>Is told of each call that a server runs, and whether the method has accepted it.</summary>
    public Action<ClassMethod, bool>? Called { get; init; }

    /// <summary>Is told of a server's instance and the length of its snapshot, once after each command.</summary>
    public Action<ClassInstance, int>? Changed { get; init; }

    /// <summary>Is told when a run fails because of the class or its test, and not because of the servers.</summary>
    public Action? Blamed { get; init; }

    /// <summary>Is told of each finding that fails no test; null: the standard error is.</summary>
    public Action<string>? Warn { get; init; }

    /// <summary>The earlier releases of the class, oldest first. Servers may begin with one of them.</summary>
    public IReadOnlyList<ReplicatedClass> Older { get; init; } = [];

    public Watchdog Watchdog { get; init; } = new() { LimitSetting = "WithCpuLimit" };

    public bool DrawsAwkward { get; init; }

    /// <summary>The exceptions that methods throw on purpose.</summary>
    public IReadOnlyList<Type> Exceptions { get; init; } = [];

    /// <summary>The commands that a client may call, but that have neither a call nor an excuse.</summary>
    public IEnumerable<ClassMethod> UncalledCommands => Class.Methods.Where(method =>
        method is { IsQuery: false, IsTimer: false } && Class.Rules.Has(method)
        && Calls.All(call => call.Method != method) && !_excused.Contains($"{method}")
        && !_excused.Contains(method.Info.DeclaringType!.Name));

    /// <summary>The oldest code that can run a version.</summary>
    public ReplicatedClass ReleaseOf(HostedVersion version) =>
        Older.FirstOrDefault(code => code.Newest.Number >= version.Number) ?? Class;

    /// <summary>Whether a scan is that of the constructor or of a command. Only one server runs a query.</summary>
    public bool MayChangeState(CodeScan scan) => !Scans.Any(one => one.Value == scan && one.Key.IsQuery);

    public bool Expects(Exception failure) => Exceptions.Any(type => type.IsInstanceOfType(failure));

    public void Blame(ScenarioRun run, string property, string detail)
    {
        if (run.World.Failure is null)
            Blamed?.Invoke();
        run.Fail(property, detail);
    }

    public ClassUnderTest WithExcuse(string member)
    {
        var excusing = this with { _excused = [.. _excused, member] };
        excusing.Scan();
        return excusing;
    }

    /// <summary>Adds a call. Its arguments take random choices from the second parameter of the expression.</summary>
    /// <exception cref="ArgumentException">The expression has another form.</exception>
    public ClassUnderTest WithCall<T>(Expression<Action<T, IDecisions>> call)
    {
        var (method, arguments) = Class.Parse(call);
        var boxed = arguments.Select(argument => Expression.Convert(argument, typeof(object)));
        var draw = CallExpressions.Compile(Expression.Lambda<Func<IDecisions, object?[]>>(
            Expression.NewArrayInit(typeof(object), boxed), call.Parameters[1]));
        return this with { Calls = [.. Calls, (method, choose => method.Encode(draw(choose), Class.CallerRules))] };
    }

    public string Describe(KvRequest call)
    {
        var text = Class.Find(call.Key)?.Describe(call, Class.CallerRules)
            ?? (call.Key == LeaderCalls.Expire.Key ? "the end of idempotency keys" : "the due timers");
        text += KeyedCalls.KeyOf(call) is { } key ? $" with key {(ushort)key:x4}" : "";
        return text.Length <= Shown ? text : $"{text[..(Shown / 2)]}…{text[^(Shown / 2)..]}";
    }

    public string Describe(KvRequest call, in KvResult result) => Class.MethodOf(call).Describe(result, Class.Rules);

    [MemberNotNull(nameof(Constructor), nameof(Scans))]
    private void Scan()
    {
        var code = Class.Schema is null ? null : new UserCode(Class.Type);
        var constructor = Class.Type.GetConstructor(Type.EmptyTypes)!;
        Constructor = new CodeScan(constructor, $"the constructor of {Class.Name}", code, _excused);
        Scans = Class.Methods.ToDictionary(one => one, one => new CodeScan(one.Info, $"{one}", code, _excused));
    }
}
