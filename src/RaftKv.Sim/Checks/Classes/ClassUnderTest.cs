using System.Linq.Expressions;
using RaftKv.Classes;
using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>A replicated class with the calls that clients draw, and the invariants of its state.</summary>
internal sealed record ClassUnderTest
{
    /// <exception cref="NotSupportedException">A host would refuse the class.</exception>
    public ClassUnderTest(Type type)
    {
        Class = ReplicatedClass.ForServer(type);
        Constructor = new CodeScan(type.GetConstructor(Type.EmptyTypes)!, $"the constructor of {type.Name}");
        Scans = Class.Methods.ToDictionary(method => method, method => new CodeScan(method.Info, $"{method}"));
    }

    public ReplicatedClass Class { get; }

    public CodeScan Constructor { get; }

    public IReadOnlyDictionary<ClassMethod, CodeScan> Scans { get; }

    public IEnumerable<CodeScan> AllScans => Scans.Values.Prepend(Constructor);

    public IReadOnlyList<Func<IDecisions, KvRequest>> Calls { get; private init; } = [];

    public IReadOnlyList<(string Name, Func<object, bool> Holds)> Invariants { get; init; } = [];

    /// <summary>Is told of each call that a server runs, and whether the method has accepted it.</summary>
    public Action<ClassMethod, bool>? Called { get; init; }

    /// <summary>Adds a call. Its arguments take random choices from the second parameter of the expression.</summary>
    /// <exception cref="ArgumentException">The expression has another form.</exception>
    public ClassUnderTest WithCall<T>(Expression<Action<T, IDecisions>> call)
    {
        var (method, arguments) = Class.Parse(call);
        var boxed = arguments.Select(argument => Expression.Convert(argument, typeof(object)));
        var draw = Expression.Lambda<Func<IDecisions, object?[]>>(
            Expression.NewArrayInit(typeof(object), boxed), call.Parameters[1]).Compile(preferInterpretation: true);
        return this with { Calls = [.. Calls, choose => method.Encode(draw(choose))] };
    }

    public string Describe(KvRequest call) => Class.MethodOf(call).Describe(call);

    public string Describe(KvRequest call, in KvResult result) => Class.MethodOf(call).Describe(result);
}
