using System.Buffers;
using System.Reflection;
using System.Text;
using RaftKv.Classes.Json;
using RaftKv.KeyValue;

namespace RaftKv.Classes;

/// <summary>
/// A command or a query of a replicated class. A request has its name as the key. The value has each argument after
/// its length. A result has the returned value, or the message of a refusal if it has not succeeded.
/// </summary>
internal sealed class ClassMethod
{
    /// <summary>The longest result. It is no option, because all replicas must remember the same result.</summary>
    public const int MaxResultBytes = 1024 * 1024;

    private readonly ClassSerializer _serializer;
    private readonly ParameterInfo[] _parameters;
    private readonly bool[] _takesNull;
    private readonly KvOperation _operation;

    /// <exception cref="NotSupportedException">A client cannot call such a method.</exception>
    public ClassMethod(MethodInfo method, ClassSerializer serializer)
    {
        Info = method;
        Key = method.Name;
        _serializer = serializer;
        _parameters = method.GetParameters();
        _operation = method.IsDefined(typeof(QueryAttribute)) ? KvOperation.Query : KvOperation.Call;
        var nullability = new NullabilityInfoContext();
        _takesNull = [.. _parameters.Select(one => nullability.Create(one).WriteState != NullabilityState.NotNull)];
        if (method.ReturnType.GetMethod(nameof(Task.GetAwaiter)) is not null)
            throw new NotSupportedException($"{this} is asynchronous; a replicated method must not wait");
        if (method.IsGenericMethod || _parameters.Any(parameter => parameter.ParameterType.IsByRef))
            throw new NotSupportedException($"{this} is generic, or has a parameter with ref, in or out");
    }

    public MethodInfo Info { get; }

    public KvKey Key { get; }

    private bool IsVoid => Info.ReturnType == typeof(void);

    /// <summary>Checks that the default serializer can store the arguments and the result.</summary>
    public void RequireDefaultShapes()
    {
        foreach (var parameter in _parameters)
            Shape.Require(parameter.ParameterType, $"{this}, argument {parameter.Name}");
        if (!IsVoid)
            Shape.Require(Info.ReturnType, $"{this}, result");
    }

    /// <summary>Creates the request of a call.</summary>
    public KvRequest Encode(IReadOnlyList<object?> arguments)
    {
        var value = new ArrayBufferWriter<byte>();
        foreach (var parameter in _parameters)
        {
            var bytes = Serialize(arguments[parameter.Position], parameter);
            var writer = new SpanWriter(value.GetSpan(SpanWriter.MaxVarintBytes + bytes.Length));
            writer.Bytes(bytes);
            value.Advance(writer.Written);
        }

        return new KvRequest(_operation, Key, value.WrittenMemory);
    }

    /// <summary>Reads the arguments of a request. An older one may lack those that have a default.</summary>
    /// <exception cref="InvalidDataException">The request does not fit the method.</exception>
    public object?[] ArgumentsOf(KvRequest request)
    {
        if (request.Operation != _operation)
            throw new InvalidDataException($"it is a {(_operation == KvOperation.Query ? "query" : "command")} here");
        var reader = new SpanReader(request.Value.Span, "call");
        var arguments = new object?[_parameters.Length];
        foreach (var (position, parameter) in _parameters.Index())
        {
            if (reader.Remaining == 0 && parameter.HasDefaultValue)
            {
                arguments[position] = Type.Missing;
                continue;
            }

            var bytes = request.Value[reader.Bytes(parameter.Name!)];
            arguments[position] = Decode(_serializer, bytes, parameter.ParameterType);
            if (arguments[position] is null && !_takesNull[position])
                throw new InvalidDataException($"the argument {parameter.Name} is null");
        }

        return reader.Remaining == 0 ? arguments : throw new InvalidDataException("the call has too many arguments");
    }

    /// <summary>Runs the method on a server. A query that throws has changed nothing, so it is only rejected.</summary>
    /// <exception cref="InvalidOperationException">A command has thrown another exception than a refusal.</exception>
    public KvResult Run(object instance, KvRequest request)
    {
        try
        {
            var value = Info.Invoke(instance, BindingFlags.DoNotWrapExceptions, null, ArgumentsOf(request), null);
            return Result(IsVoid ? [] : _serializer.Serialize(value, Info.ReturnType)) with { Succeeded = true };
        }
        catch (CommandRefusedException refusal)
        {
            return Result(Encoding.UTF8.GetBytes(refusal.Message));
        }
        catch (Exception failure)
        {
            var problem = $"{this} has thrown {failure.GetType().Name}: {failure.Message}";
            return request.IsReadOnly
                ? KvResult.Rejected(problem)
                : throw new InvalidOperationException(problem, failure);
        }
    }

    /// <summary>Returns to a client what the method has returned, or throws its refusal.</summary>
    public object? ValueOf(in KvResult result)
    {
        if (result.Value is not { } value)
            throw new InvalidOperationException($"{this} has run, but its result exceeds {MaxResultBytes} bytes.");
        if (!result.Succeeded)
            throw new CommandRefusedException(Encoding.UTF8.GetString(value.Span));
        return IsVoid ? null : Decode(_serializer, value, Info.ReturnType);
    }

    /// <summary>Describes a call as in C#, with its arguments as JSON.</summary>
    public string Describe(KvRequest request)
    {
        var arguments = ArgumentsOf(request).Zip(
            _parameters, (value, parameter) => GraphWriter.TextOf(value, parameter.ParameterType));
        return $"{Info.Name}({string.Join(", ", arguments)})";
    }

    /// <summary>Describes the result of a call.</summary>
    public string Describe(in KvResult result) => result switch
    {
        { Value: null } => result.Detail ?? "too long a result",
        { Succeeded: false, Value: { } message } => $"refused: {Encoding.UTF8.GetString(message.Span)}",
        _ => IsVoid ? "done" : GraphWriter.TextOf(ValueOf(result), Info.ReturnType),
    };

    public override string ToString() => $"{Info.ReflectedType!.Name}.{Info.Name}";

    /// <summary>Decodes a value. A user's serializer may throw anything.</summary>
    /// <exception cref="InvalidDataException">The bytes do not fit the type.</exception>
    public static object? Decode(ClassSerializer serializer, ReadOnlyMemory<byte> bytes, Type type)
    {
        try
        {
            return serializer.Deserialize(bytes, type);
        }
        catch (Exception failure) when (failure is not (InvalidDataException or OutOfMemoryException))
        {
            throw new InvalidDataException($"no {Shape.NameOf(type)} can be read: {failure.Message}", failure);
        }
    }

    private static KvResult Result(byte[] bytes) =>
        bytes.Length <= MaxResultBytes ? new KvResult(KvStatus.Ok, bytes) : new KvResult(KvStatus.Ok);

    private byte[] Serialize(object? argument, ParameterInfo parameter)
    {
        try
        {
            return _serializer.Serialize(argument, parameter.ParameterType);
        }
        catch (NotSupportedException problem)
        {
            throw new NotSupportedException($"{this}, argument {parameter.Name}: {problem.Message}", problem);
        }
    }
}
