using RaftKv.Classes.Json;
using RaftKv.KeyValue;

namespace RaftKv.Classes;

/// <summary>How this code runs one version of its class: which calls it has, and how it encodes values.</summary>
internal sealed class ClassRules
{
    private readonly ReplicatedClass _class;
    private readonly StoredFormat _members;
    private readonly Lazy<bool> _hasAllFields;
    private readonly bool _hasRanges;

    // Null if this code reads no other calls than the version's own code does.
    private readonly Dictionary<string, Dictionary<string, string>>? _schemaForAdmission;
    private readonly bool _refusesNewNames;

    public ClassRules(
        ReplicatedClass replicated, HostedVersion version, bool refusesNewNames = false, bool dropsComparers = false)
    {
        _refusesNewNames = refusesNewNames;
        _class = replicated;
        Version = version;
        var schema = Number > 0 ? ClassSchema.Parse(version.Schema) : null;
        Func<Type, string, bool?>? has = schema is null ? null : (type, name) => _class.Schema!.Has(schema, type, name);
        _members = new StoredFormat(Number, StoredUse.State, has);
        _hasAllFields = new(() => Number == 0 || _class.Schema!.RequireFit(version, _class.Newest.Number));
        _hasRanges = schema?.ContainsKey(ClassSchema.Ranges) == true;
        KeyLifetimeMs = 1000L * (schema is null ? 0 : ClassSchema.KeySecondsIn(schema));
        var differs = Number < _class.Newest.Number
            || (_hasRanges && (version != _class.Newest || _class.Schema!.KeepsRemovedFlags));
        _schemaForAdmission = differs && !replicated.HasOwnSerializer ? schema : null;
        // The schema of a class with its own serializer has only commands.
        var hasField = replicated.HasOwnSerializer ? null : has;
        State = Create(StoredUse.State);
        Arguments = Create(StoredUse.Argument);
        Results = Create(StoredUse.Result);
        Answers = replicated.SerializerFor(new StoredFormat(Number, StoredUse.Result) { InForce = _members });

        ClassSerializer Create(StoredUse use) => replicated.SerializerFor(
            new StoredFormat(Number, use, hasField)
            {
                RefusesNewNames = refusesNewNames,
                DropsComparers = dropsComparers,
            });
    }

    public HostedVersion Version { get; }

    public int Number => Version.Number;

    public ClassSerializer State { get; }

    public ClassSerializer Arguments { get; }

    /// <summary>Encodes the results of commands, on which all servers must agree.</summary>
    public ClassSerializer Results { get; }

    /// <summary>Encodes the results of queries, with all fields of this code. Clients decode results with it.</summary>
    public ClassSerializer Answers { get; }

    /// <summary>The same rules with <see cref="StoredFormat.RefusesNewNames"/>.</summary>
    public ClassRules WithoutNewNames => field ??= new ClassRules(_class, Version, refusesNewNames: true);

    /// <summary>The same rules with <see cref="StoredFormat.DropsComparers"/>.</summary>
    public ClassRules AsLogged => field ??= new ClassRules(_class, Version, _refusesNewNames, dropsComparers: true);

    /// <summary>How long the version keeps an idempotency key; 0: it takes none.</summary>
    public long KeyLifetimeMs { get; }

    /// <summary>Whether the bytes of values have a form that this library knows.</summary>
    public bool HasDefaultSerializer => !_class.HasOwnSerializer;

    /// <summary>Whether this code still has every field of the version.</summary>
    public bool HasAllFields => _hasAllFields.Value;

    public bool StopsOnException => Number == 0 || _class.StopsOnException;

    /// <summary>
    /// Whether a logged null goes to a parameter that is not nullable. The version's own code has accepted it then.
    /// </summary>
    public bool PassesNull => _hasRanges || (Number > 0 && Number < _class.Newest.Number);

    /// <inheritdoc cref="CallAdmission.Require"/>
    public void RequireAdmissible(ClassMethod method, KvRequest call)
    {
        if (_schemaForAdmission is { } schema && !method.IsQuery)
            new CallAdmission(_class.Schema!, schema, this).Require(method, call);
    }

    /// <exception cref="IOException">This code cannot run the version; the message names the member.</exception>
    public ClassRules RequireFit()
    {
        try
        {
            _ = HasAllFields;
            return this;
        }
        catch (InvalidDataException unfit)
        {
            throw new IOException($"{_class.Name} cannot run its stored version {Number}: {unfit.Message}.");
        }
    }

    public bool Has(ClassMethod method) => method.IsQuery || _members.Has(_class.Type, method.NameInSchema);

    public bool HasArgument(ClassMethod method, int position) => method.IsQuery || Version == _class.Newest
        || Version == _class.WithCases || _members.Has(_class.Type, ClassSchema.ArgumentName(method, position));
}
