using System.Buffers;
using System.Reflection;
using System.Text;
using Microsoft.Extensions.Logging;
using RaftKv.Classes.Json;
using RaftKv.KeyValue;

namespace RaftKv.Classes;

/// <summary>
/// A command or a query of a replicated class. A request has its name as the key. The value has each argument after
/// its length. A result has the returned value, or the message of a refusal if it has not succeeded. After
/// an exception, it has <see cref="FailureMark"/> and the name of the exception's type.
/// </summary>
internal sealed partial class ClassMethod
{
    /// <summary>The longest result. It is no option, because all replicas must remember the same result.</summary>
    public const int MaxResultBytes = 1024 * 1024;

    /// <summary>No UTF-8 text has this byte.</summary>
    private const byte FailureMark = 0xFF;

    /// <summary>The assumed memory for each byte of an argument that the state keeps, with its snapshot.</summary>
    private const int GrowthPerArgumentByte = 4;

    private readonly ParameterInfo[] _parameters;
    private readonly bool[] _takesNull;
    private readonly KvOperation _operation;
    private bool _hasLoggedComparer;

    /// <exception cref="NotSupportedException">A client cannot call such a method.</exception>
    public ClassMethod(MethodInfo method)
    {
        Info = method;
        Name = StoredNames.Of(method);
        NameInSchema = $"{Name}()";
        Key = Name;
        IsTimer = method.IsDefined(typeof(TimerAttribute));
        FreesMemory = method.IsDefined(typeof(FreesMemoryAttribute));
        _parameters = method.GetParameters();
        _operation = method.IsDefined(typeof(QueryAttribute)) ? KvOperation.Query : KvOperation.Call;
        var nullability = new NullabilityInfoContext();
        _takesNull = [.. _parameters.Select(one => nullability.Create(one).WriteState != NullabilityState.NotNull)];
        if (method.ReturnType.GetMethod(nameof(Task.GetAwaiter)) is not null)
            throw new NotSupportedException($"{this} is asynchronous; a replicated method must not wait");
        if (method.IsGenericMethod || _parameters.Any(parameter => parameter.ParameterType.IsByRef))
            throw new NotSupportedException($"{this} is generic, or has a parameter with ref, in or out");
    }

    /// <summary>The hash of the result of a command whose result or timer could not be stored.</summary>
    public static ulong HashOfUnstorable { get; } =
        KvResultCodec.Digest(Result([FailureMark, .. "NotSupportedException"u8]));

    public MethodInfo Info { get; }

    /// <summary>The stored name.</summary>
    public string Name { get; }

    public string NameInSchema { get; }

    public KvKey Key { get; }

    public IReadOnlyList<ParameterInfo> Parameters => _parameters;

    public bool IsQuery => _operation == KvOperation.Query;

    public bool FreesMemory { get; }

    public bool IsTimer { get; }

    private bool IsVoid => Info.ReturnType == typeof(void);

    public bool TakesNull(int position) => _takesNull[position];

    /// <summary>Visits the types of the arguments and the result, each with its place for a message.</summary>
    public void VisitTypes(Action<Type, StoredUse, string> visit)
    {
        foreach (var parameter in _parameters)
            visit(parameter.ParameterType, StoredUse.Argument, $"{this}, argument {parameter.Name}");
        if (!IsVoid)
            visit(Info.ReturnType, StoredUse.Result, $"{this}, result");
    }

    /// <summary>Creates the request of a call.</summary>
    public KvRequest Encode(IReadOnlyList<object?> arguments, ClassRules rules)
    {
        var count = _parameters.Length;
        while (count > 0 && IsUnneeded(_parameters[count - 1], arguments[count - 1], rules))
            count--;
        return Encode(arguments, count, rules);
    }

    /// <summary>Reads the arguments of a request. An older one may lack those that have a default.</summary>
    /// <exception cref="InvalidDataException">The request does not fit the method.</exception>
    public object?[] ArgumentsOf(KvRequest request, ClassRules rules)
    {
        var arguments = StoredArgumentsOf(request, rules);
        return UnexpectedNullIn(arguments) is { } name
            ? throw new InvalidDataException($"the argument {name} is null")
            : arguments;
    }

    /// <summary>
    /// Like <see cref="ArgumentsOf"/>, but accepts every null. Servers with other code may disagree about which
    /// parameters are nullable.
    /// </summary>
    /// <exception cref="InvalidDataException">The request does not fit the method.</exception>
    public object?[] StoredArgumentsOf(KvRequest request, ClassRules rules)
    {
        if (request.Operation != _operation)
            throw new InvalidDataException($"it is a {(_operation == KvOperation.Query ? "query" : "command")} here");
        var value = KeyedCalls.ArgumentsOf(request);
        var reader = new SpanReader(value.Span, "call");
        var arguments = new object?[_parameters.Length];
        foreach (var (position, parameter) in _parameters.Index())
        {
            if (reader.Remaining == 0 && parameter.HasDefaultValue)
            {
                arguments[position] = Type.Missing;
                continue;
            }

            var bytes = value[reader.Bytes(parameter.Name!)];
            arguments[position] = Decode(rules.Arguments, bytes, parameter.ParameterType);
        }

        return reader.Remaining == 0 ? arguments : throw new InvalidDataException("the call has too many arguments");
    }

    /// <summary>The name of a parameter that gets null although it is not nullable.</summary>
    public string? UnexpectedNullIn(object?[] arguments)
    {
        for (var position = 0; position < arguments.Length; position++)
        {
            if (arguments[position] is null && !_takesNull[position])
                return _parameters[position].Name;
        }

        return null;
    }

    /// <summary>Writes the call of a timer as a version would: without removed fields, and with the new ones.</summary>
    /// <exception cref="InvalidDataException">The version cannot read an argument.</exception>
    /// <exception cref="NotSupportedException">The version cannot store an argument.</exception>
    public KvRequest Convert(KvRequest call, ClassRules rules)
    {
        var arguments = StoredArgumentsOf(call, rules);
        var values = _parameters.TakeWhile(parameter => rules.HasArgument(this, parameter.Position))
            .Zip(arguments, (parameter, value) => value == Type.Missing ? DefaultOf(parameter) : value).ToArray();
        return Encode(values, values.Length, rules);
    }

    /// <summary>Checks that every server of a version can read a request, and can keep its arguments.</summary>
    /// <exception cref="InvalidDataException">The request does not fit the method.</exception>
    /// <exception cref="NotSupportedException">An argument cannot be stored.</exception>
    public void Check(KvRequest request, ClassRules rules)
    {
        var arguments = ArgumentsOf(request, rules);
        if (rules.Number == 0 || IsQuery)
            return;
        foreach (var (argument, parameter) in arguments.Zip(_parameters).Where(pair => pair.First != Type.Missing))
        {
            if (!rules.HasArgument(this, parameter.Position))
                throw new InvalidDataException($"it has no argument {parameter.Name} in version {rules.Number}");
            if (argument is not (string or byte[] or int or long))
                Serialize(argument, parameter, rules);
        }
    }

    /// <summary>Runs the method on a server. It reads the arguments, unless the caller has done so.</summary>
    /// <exception cref="InvalidOperationException">A command has thrown an exception that is no answer.</exception>
    public CallOutcome Run(
        object instance, KvRequest request, ClassRules rules, MethodMetrics? metrics, object?[]? arguments = null)
    {
        var beganAt = metrics?.GetTimestamp() ?? 0;
        var outcome = Invoke(instance, request, rules, arguments);
        metrics?.Record(Info.Name, beganAt, outcome);
        return outcome;
    }

    /// <summary>The outcome of a call that is refused. Servers may differ in the text.</summary>
    public static CallOutcome Refusal(string text) =>
        new(Result(Encoding.UTF8.GetBytes(text))) { Plain = Result([]) };

    /// <summary>Adds the <see cref="CallOutcome.Plain"/> form to a result of this method.</summary>
    public CallOutcome OutcomeOf(in KvResult result, ClassRules rules) => new(result)
    {
        Plain = result switch
        {
            { Status: KvStatus.Ok, Succeeded: false } when ExceptionIn(result) is null => Result([]),
            { Succeeded: true, Value: { } value } when HasSpelling(value, rules) =>
                result with { Value = Plainly(IsQuery ? rules.Answers : rules.Results, value, Info.ReturnType) },
            _ => null,
        },
    };

    /// <summary>The arguments of a stored call without their <see cref="Spelling"/>.</summary>
    public ReadOnlyMemory<byte> PlainArgumentsOf(KvRequest call, ClassRules rules)
    {
        if (!HasSpelling(call.Value, rules))
            return call.Value;
        ReadOnlyMemory<byte>[] arguments = [.. StoredCalls.ArgumentsOf(call).Zip(
            _parameters, (bytes, parameter) => Plainly(rules.Arguments, bytes, parameter.ParameterType))];
        return SpanWriter.Encode((ref writer) =>
        {
            foreach (var argument in arguments)
                writer.Bytes(argument.Span);
        });
    }

    [LoggerMessage(
        LogLevel.Error,
        "callers of {Method} get a set or a dictionary without its comparer, because "
        + CollectionShape.KnowsNoOtherComparer)]
    private static partial void LogUnknownComparer(ILogger logger, ClassMethod method);

    private static bool HasSpelling(ReadOnlyMemory<byte> bytes, ClassRules rules) =>
        rules.HasDefaultSerializer && Spelling.MayBeIn(bytes.Span);

    private static ReadOnlyMemory<byte> Plainly(ClassSerializer serializer, ReadOnlyMemory<byte> bytes, Type type)
    {
        // The constructors must not take random numbers from the command.
        using var context = new CallContext(Replicated.Version);
        try
        {
            return GraphWriter.EncodePlainly(Decode(serializer, bytes, type), type, serializer.Format!);
        }
        catch (Exception unfit) when (unfit is InvalidDataException or NotSupportedException
            && !LocalFailures.Include(unfit))
        {
            // A value with a cycle has no other form.
            return bytes;
        }
    }

    private CallOutcome Returning(object? value, ClassRules rules)
    {
        var context = CallContext.Current!;
        context.HasDroppedComparer = context.HasUnknownComparer = false;
        var outcome = IsVoid || IsQuery
            ? new CallOutcome(Returned(rules.Answers))
            : OutcomeOf(Returned(rules.AsLogged.Results), rules);
        if (context.HasDroppedComparer)
            outcome = outcome with { Result = Returned(rules.Results), AsLogged = outcome.Result };
        if (context is { HasUnknownComparer: true, Telemetry: var (logger, _) } && !_hasLoggedComparer)
        {
            _hasLoggedComparer = true;
            LogUnknownComparer(logger, this);
        }

        return outcome;

        KvResult Returned(ClassSerializer serializer) =>
            Result(IsVoid ? [] : serializer.Serialize(value, Info.ReturnType)) with { Succeeded = true };
    }

    private CallOutcome Invoke(object instance, KvRequest request, ClassRules rules, object?[]? arguments)
    {
        long allocatedBefore = 0;
        try
        {
            arguments ??= rules.PassesNull ? StoredArgumentsOf(request, rules) : ArgumentsOf(request, rules);
            allocatedBefore = GC.GetAllocatedBytesForCurrentThread();
            var value = Info.Invoke(instance, BindingFlags.DoNotWrapExceptions, null, arguments, null);
            var growth = Growth();
            return Returning(value, rules) with { GrowthBytes = growth };
        }
        catch (CommandRefusedException refusal)
        {
            return Refusal(refusal.Message);
        }
        catch (Exception failure)
        {
            var problem = arguments is null && !request.IsReadOnly
                ? $"{this} cannot read its arguments: {failure.Message}"
                : $"{this} has thrown {failure.GetType().Name}: {failure.Message}";
            // The leader has read the arguments, so a server that cannot read them has other code.
            var isLocal = arguments is null || LocalFailures.Include(failure);
            if (!request.IsReadOnly && (isLocal || rules.StopsOnException))
                throw new InvalidOperationException(problem, failure);
            if (isLocal || rules.Number == 0)
                return new CallOutcome(KvResult.Rejected(problem), Failure: failure);
            var type = Encoding.UTF8.GetBytes(StoredNames.Of(failure.GetType()));
            return new CallOutcome(Result([FailureMark, .. type]), Growth(), failure);
        }

        // New objects count twice, because their snapshot needs memory, too.
        long Growth() => (2 * (GC.GetAllocatedBytesForCurrentThread() - allocatedBefore))
            + (GrowthPerArgumentByte * request.Value.Length);
    }

    /// <summary>Returns to a client what the method has returned, or throws its refusal or its failure.</summary>
    public object? ValueOf(in KvResult result, ClassRules rules)
    {
        if (result.Value is not { } value)
            throw new InvalidOperationException($"{this} has run, but its result exceeds {MaxResultBytes} bytes.");
        if (ExceptionIn(result) is { } type)
            throw new MethodFailedException($"{this}", type);
        if (!result.Succeeded)
            throw new CommandRefusedException(Encoding.UTF8.GetString(value.Span));
        try
        {
            return IsVoid ? null : Decode(rules.Answers, value, Info.ReturnType);
        }
        catch (InvalidDataException unreadable)
        {
            throw new InvalidDataException(
                $"{this} {(IsQuery ? "has run" : "was applied, so do not repeat it")}. But this client cannot read "
                + $"its result: {unreadable.Message.TrimEnd('.')}. Give the client the servers' version of the class.",
                unreadable);
        }
    }

    /// <summary>Describes a call as in C#, with its arguments as JSON.</summary>
    public string Describe(KvRequest request, ClassRules rules)
    {
        var arguments = StoredArgumentsOf(request, rules).TakeWhile(value => value != Type.Missing).Zip(
            _parameters,
            (value, parameter) => GraphWriter.TextOf(value, parameter.ParameterType, rules.Answers.Format));
        return $"{Info.Name}({string.Join(", ", arguments)})";
    }

    /// <summary>Describes the result of a call.</summary>
    public string Describe(in KvResult result, ClassRules rules) => result switch
    {
        { Value: null } => result.Detail ?? "too long a result",
        _ when ExceptionIn(result) is { } type => $"throws {type}",
        { Succeeded: false, Value: { } message } => $"refused: {Encoding.UTF8.GetString(message.Span)}",
        _ => IsVoid ? "done" : GraphWriter.TextOf(ValueOf(result, rules), Info.ReturnType, rules.Answers.Format),
    };

    public override string ToString() => $"{Info.ReflectedType!.Name}.{Info.Name}";

    /// <summary>Decodes a value. A user's serializer may throw anything.</summary>
    /// <exception cref="InvalidDataException">The bytes do not fit the type.</exception>
    public static object? Decode(ClassSerializer serializer, ReadOnlyMemory<byte> bytes, Type type)
    {
        using var context = CallContext.ForReading();
        try
        {
            return serializer.Deserialize(bytes, type);
        }
        catch (Exception failure) when (failure is not InvalidDataException && !LocalFailures.Include(failure))
        {
            throw new InvalidDataException($"no {Shape.NameOf(type)} can be read: {failure.Message}", failure);
        }
    }

    private static KvResult Result(byte[] bytes) =>
        bytes.Length <= MaxResultBytes ? new KvResult(KvStatus.Ok, bytes) : new KvResult(KvStatus.Ok);

    private static string? ExceptionIn(in KvResult result) =>
        result is { Succeeded: false, Value.Span: [FailureMark, .. var type] } ? Encoding.UTF8.GetString(type) : null;

    /// <summary>Reflection gives null for <c>default</c> of a struct, and a number for a nullable enum.</summary>
    private static object? DefaultOf(ParameterInfo parameter) => parameter.DefaultValue switch
    {
        null when parameter.ParameterType.IsValueType => Activator.CreateInstance(parameter.ParameterType),
        { } number when Nullable.GetUnderlyingType(parameter.ParameterType) is { IsEnum: true } type =>
            Enum.ToObject(type, number),
        var value => value,
    };

    private KvRequest Encode(IReadOnlyList<object?> arguments, int count, ClassRules rules)
    {
        var value = new ArrayBufferWriter<byte>();
        foreach (var parameter in _parameters.AsSpan(0, count))
        {
            var bytes = Serialize(arguments[parameter.Position], parameter, rules);
            var writer = new SpanWriter(value.GetSpan(SpanWriter.MaxVarintBytes + bytes.Length));
            writer.Bytes(bytes);
            value.Advance(writer.Written);
        }

        return new KvRequest(_operation, Key, value.WrittenMemory);
    }

    private bool IsUnneeded(ParameterInfo parameter, object? argument, ClassRules rules) =>
        !rules.HasArgument(this, parameter.Position) && Equals(argument, parameter.DefaultValue);

    private byte[] Serialize(object? argument, ParameterInfo parameter, ClassRules rules)
    {
        try
        {
            return rules.Arguments.Serialize(argument, parameter.ParameterType);
        }
        catch (NotSupportedException problem)
        {
            throw new NotSupportedException($"{this}, argument {parameter.Name}: {problem.Message}", problem);
        }
    }
}
