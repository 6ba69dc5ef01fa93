using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using RaftKv.Classes.Json;
using RaftKv.KeyValue;

namespace RaftKv.Classes;

/// <summary>A user's class as its servers, its clients and its test see it: its methods and its serializer.</summary>
internal sealed class ReplicatedClass : IHostedClass
{
    private readonly ClassSerializer _serializer;
    private readonly Dictionary<KvKey, ClassMethod> _methods = [];

    /// <exception cref="NotSupportedException">A member cannot be replicated; the message names it.</exception>
    public ReplicatedClass(Type type)
    {
        Type = type;
        var own = type.GetCustomAttribute<SerializerAttribute>()?.Type;
        _serializer = own is null ? new ClassSerializer() : (ClassSerializer)Activator.CreateInstance(own)!;
        foreach (var info in type.GetMethods(BindingFlags.Instance | BindingFlags.Public).Where(IsCallable))
        {
            var method = new ClassMethod(info, _serializer);
            if (!_methods.TryAdd(method.Key, method))
                throw new NotSupportedException($"{method} has overloads; the log tells methods apart by their names");
            if (own is null)
                method.RequireDefaultShapes();
        }

        if (own is null)
            Shape.Require(type, Name);
    }

    public Type Type { get; }

    public string Name => Type.Name;

    public IEnumerable<ClassMethod> Methods => _methods.Values;

    /// <summary>Reads a class for a server, and checks that a snapshot can store its first state.</summary>
    /// <exception cref="NotSupportedException">A member cannot be replicated; the message names it.</exception>
    public static ReplicatedClass ForServer(Type type)
    {
        try
        {
            var replicated = new ReplicatedClass(type);
            replicated.Load(replicated.Create().Save());
            return replicated;
        }
        catch (NotSupportedException problem)
        {
            throw new NotSupportedException(
                $"{problem.Message}. Change it, mark a field that is no state with [NonSerialized], or give the class "
                + "a [Serializer].");
        }
    }

    /// <summary>The method of a request that the class knows.</summary>
    public ClassMethod MethodOf(KvRequest request) =>
        _methods.GetValueOrDefault(request.Key)
        ?? throw new IOException($"The log has a {request}, which {Name} lacks.");

    /// <summary>Finds the method and the arguments in an expression such as <c>shop => shop.Buy(item)</c>.</summary>
    /// <exception cref="ArgumentException">The expression has another form.</exception>
    public (ClassMethod Method, IReadOnlyList<Expression> Arguments) Parse(LambdaExpression call)
    {
        if (call.Body is MethodCallExpression body && body.Object == call.Parameters[0]
            && _methods.TryGetValue(body.Method.Name, out var method))
            return (method, body.Arguments);
        throw new ArgumentException($"'{call}' must be one call of a public method of {Name}.", nameof(call));
    }

    public string? WhyUnknown(KvRequest request)
    {
        if (!_methods.TryGetValue(request.Key, out var method))
            return $"{Name} has no method {request.Key.Quoted()}";
        try
        {
            method.ArgumentsOf(request);
            return null;
        }
        catch (InvalidDataException problem)
        {
            return $"the call does not fit {method}: {problem.Message}";
        }
    }

    public Instance Create() => new(this, Activator.CreateInstance(Type)!);

    public Instance Load(ReadOnlyMemory<byte> state) =>
        new(this, ClassMethod.Decode(_serializer, state, Type) ?? throw new InvalidDataException("the state is null"));

    IHostedInstance IHostedClass.Create() => Create();

    IHostedInstance IHostedClass.Load(ReadOnlyMemory<byte> state) => Load(state);

    private static bool IsCallable(MethodInfo method) =>
        !method.IsSpecialName && method.GetBaseDefinition().DeclaringType != typeof(object)
        && !method.IsDefined(typeof(CompilerGeneratedAttribute));

    /// <summary>An object of the user's class.</summary>
    internal sealed class Instance(ReplicatedClass replicated, object value) : IHostedInstance
    {
        public object Value => value;

        public KvResult Run(KvRequest request) => replicated.MethodOf(request).Run(value, request);

        public byte[] Save() => replicated._serializer.Serialize(value, replicated.Type);

        KvResult IHostedInstance.Run(KvRequest request, long commands) => Run(request);
    }
}
