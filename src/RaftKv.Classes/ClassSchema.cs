using System.Globalization;
using System.Text.Json;
using RaftKv.Classes.Json;
using RaftKv.KeyValue;
using Members = System.Collections.Generic.Dictionary<string, string>;

namespace RaftKv.Classes;

/// <summary>
/// What a class stores: its commands, and its types with their fields, enum members and derived types. The log has the
/// schema of each version. So newer code knows what the version in force lacks, and whether it can run that version.
/// </summary>
/// <remarks>
/// As text, it is a JSON object of types, each with the names and the descriptions of its members. A <i>case</i> is an
/// enum member, a derived type or a type of a union. Results follow from the logged text, so they do not depend on a
/// server's release. And a version begins only when its members report the same text, so none of them is older.
/// </remarks>
internal sealed class ClassSchema
{
    /// <summary>The entry for the <see cref="ArgumentRanges"/>. A stored version may have none.</summary>
    public const string Ranges = "(ranges)";

    /// <summary>The entry whose only member is the seconds of the <see cref="IdempotencyKeysAttribute"/>.</summary>
    public const string Keys = "(idempotency keys)";

    /// <summary>The name of the class itself, which may change freely.</summary>
    private const string Root = "this";
    private const string EnumMember = "enum member";
    private const string DerivedType = "derived type";

    private readonly Type _root;
    private readonly bool _hasOwnSerializer;
    private readonly int _keySeconds;
    private readonly Dictionary<string, ClassMethod> _commands = [];
    private readonly Dictionary<string, (Type Type, Members Members)> _types = [];
    private readonly HashSet<(Type Type, StoredUse Use)> _visited = [];
    private readonly HashSet<(ClassMethod Command, Type Type)> _inArguments = [];

    /// <exception cref="NotSupportedException">A member cannot be stored exactly; the message names it.</exception>
    public ClassSchema(Type root, IEnumerable<ClassMethod> methods, bool hasOwnSerializer, int keySeconds)
    {
        _keySeconds = keySeconds;
        _root = root;
        _hasOwnSerializer = hasOwnSerializer;
        Visit(root, StoredUse.State, root.Name);
        foreach (var method in methods.Where(method => !method.IsQuery))
            AddCommand(method);
        TextWithCases = JsonSerializer.Serialize(Stored(keepsCases: true), LeafShape.Options);
        var stored = Stored(keepsCases: false);
        if (!hasOwnSerializer)
            stored[Ranges] = ArgumentRanges.Texts;
        Text = JsonSerializer.Serialize(stored, LeafShape.Options);
        foreach (var query in methods.Where(method => method.IsQuery && !hasOwnSerializer))
            query.VisitTypes((type, use, place) => Shape.Require(type, place, one => RequireExact(one, use)));
    }

    public string Text { get; }

    /// <summary>The text of a version without ranges: with the removed cases that this code keeps.</summary>
    public string TextWithCases { get; }

    public ArgumentRanges ArgumentRanges { get; } = new();

    /// <summary>Whether this code keeps a flag that it has removed.</summary>
    public bool KeepsRemovedFlags => _types.Values.Any(one => one.Type.IsDefined(typeof(FlagsAttribute), inherit: false)
        && one.Members.Keys.Any(member => IsRemoved(one.Type, member)));

    public static bool IsCase(string description) => description is EnumMember or DerivedType;

    public static string PlaceOf(ClassMethod method, int position) => $"{Root}.{ArgumentName(method, position)}";

    public string PlaceOf(Type type, string member) => $"{NameOf(type)}.{member}";

    public static Dictionary<string, Members> Parse(string text) =>
        JsonSerializer.Deserialize<Dictionary<string, Members>>(text)!;

    /// <returns>0 if the version takes no idempotency keys.</returns>
    public static int KeySecondsIn(Dictionary<string, Members> schema) =>
        schema.TryGetValue(Keys, out var entry) ? int.Parse(entry.Keys.Single(), CultureInfo.InvariantCulture) : 0;

    /// <summary>The name of an argument among the members of the class.</summary>
    public static string ArgumentName(ClassMethod method, int position) => $"{method.Name}({position + 1})";

    /// <summary>Whether a schema has a member; <see langword="null"/> if it does not know the type.</summary>
    public bool? Has(Dictionary<string, Members> schema, Type type, string member) =>
        schema.GetValueOrDefault(NameOf(type))?.ContainsKey(member);

    public bool HasField(Dictionary<string, Members> schema, Type type, string member) =>
        schema.GetValueOrDefault(NameOf(type))?.GetValueOrDefault(member) is { } description && !IsCase(description);

    /// <summary>Whether the arguments of a command may contain a type of a schema.</summary>
    public bool MayOccurIn(ClassMethod command, string type) =>
        !_types.TryGetValue(type, out var known) || _inArguments.Contains((command, known.Type));

    /// <summary>Warns of each case that a version accepts, although this code expects it to be rejected.</summary>
    /// <param name="version">The version.</param>
    /// <param name="own">The version of this code.</param>
    public IEnumerable<string> WarningsOf(HostedVersion version, int own)
    {
        foreach (var (name, stored) in Parse(version.Schema))
        {
            if (!_types.TryGetValue(name, out var now))
                continue;
            foreach (var (member, _) in stored.Where(one => IsCase(one.Value) && IsRemoved(now.Type, one.Key)))
            {
                var accepts = $"version {version.Number} still accepts {Shape.NameOf(now.Type)}.{member}";
                if (!now.Members.ContainsKey(member) && _visited.Contains((now.Type, StoredUse.Argument)))
                {
                    yield return $"{accepts}, which this code has deleted. One call with it stops each server that "
                        + $"has this code. Put it back, beside its [Removed], until version {own} is in force";
                }
                else if (version.Number == own)
                {
                    yield return $"{accepts} in spite of its [Removed]. Raise the version once more before you "
                        + "delete it";
                }
            }
        }
    }

    /// <summary>Names a member that calls of a version need, and that this code has deleted.</summary>
    public string? FindDeleted(HostedVersion version)
    {
        foreach (var (name, stored) in Parse(version.Schema))
        {
            if (!_types.TryGetValue(name, out var now))
                continue;
            foreach (var (member, description) in stored.Where(one => one.Key != StoredFormat.Identity))
            {
                if (!now.Members.ContainsKey(member) && IsInCalls(now.Type, member, description))
                    return $"{Shape.NameOf(now.Type)}.{member}";
            }
        }

        return null;
    }

    /// <summary>Checks that this code can run a version.</summary>
    /// <param name="version">The version.</param>
    /// <param name="own">The version of this code.</param>
    /// <returns>Whether this code still has every field of that version.</returns>
    /// <exception cref="InvalidDataException">It cannot; the message names the member.</exception>
    public bool RequireFit(HostedVersion version, int own)
    {
        var hasAllFields = true;
        var schema = Parse(version.Schema);
        var hasRanges = schema.TryGetValue(Ranges, out var ranges);
        if (own == version.Number && KeySecondsIn(schema) != _keySeconds)
            throw new InvalidDataException("its [IdempotencyKeys] has changed, so raise the version");
        foreach (var (name, stored) in schema)
        {
            if (!_types.TryGetValue(name, out var now))
                continue;
            foreach (var (member, description) in stored.Where(one => one.Key != StoredFormat.Identity))
            {
                var place = $"{Shape.NameOf(now.Type)}.{member}";
                var present = now.Members.GetValueOrDefault(member);
                if (present is null)
                    RequireRemoved(now.Type, member, description, own - version.Number, hasRanges);
                else if (present != description)
                    throw new InvalidDataException($"{place} was {description} and is {present} now. Give a renamed "
                        + "type [StoredAs] with its old name; for another type, add a member with another name");
                hasAllFields &= present is not null;
            }

            foreach (var added in now.Members.Keys.Where(one => !stored.ContainsKey(one) && !IsRemoved(now.Type, one)))
                RequireAddable(now.Type, added, stored, own - version.Number);
        }

        ArgumentRanges.RequireWider(ranges ?? []);
        return hasAllFields;
    }

    /// <summary>Whether a member is gone, or the code keeps it only to run older versions.</summary>
    private static bool IsRemoved(Type type, string member) =>
        StoredNames.RemovedFrom(type).Contains(member.Split('(')[0]);

    private SortedDictionary<string, SortedDictionary<string, string>> Stored(bool keepsCases)
    {
        var stored = new SortedDictionary<string, SortedDictionary<string, string>>(StringComparer.Ordinal);
        foreach (var (name, (type, members)) in _types)
        {
            var kept = members.Where(one => !IsRemoved(type, one.Key) || (keepsCases && IsCase(one.Value)));
            stored[name] = new(kept.ToDictionary(), StringComparer.Ordinal);
        }

        if (_keySeconds > 0)
            stored[Keys] = new(StringComparer.Ordinal) { [_keySeconds.ToString(CultureInfo.InvariantCulture)] = "" };
        return stored;
    }

    /// <remarks>The successor of a version without ranges may delete a case at once.</remarks>
    private void RequireRemoved(Type type, string member, string description, int versionsAhead, bool hasRanges)
    {
        var place = $"{Shape.NameOf(type)}.{member}";
        var name = member.Split('(')[0];
        if (name != member && _commands.TryGetValue(name, out var command))
            throw new InvalidDataException($"{command} has lost an argument. Keep it, or add another method");
        if (!IsRemoved(type, member))
            throw new InvalidDataException($"{place} is gone. If it was renamed, give it [StoredAs(\"{name}\")]. "
                + $"Otherwise give {Shape.NameOf(type)} [Removed(\"{name}\")]");
        if (versionsAhead == 0)
            throw new InvalidDataException($"{place} is gone, so raise the version");
        if (versionsAhead == 1 && IsInCalls(type, member, description) && (hasRanges || !IsCase(description)))
            throw new InvalidDataException($"calls of that version need {place}. Keep it beside [Removed] in this "
                + "version, and delete it in the next");
    }

    private bool IsInCalls(Type type, string member, string description) => IsCase(description)
        ? _visited.Contains((type, StoredUse.Argument))
        : member.EndsWith(')') || _visited.Contains((type, StoredUse.Result));

    private void RequireAddable(Type type, string member, Members stored, int versionsAhead)
    {
        if (member == StoredFormat.Identity)
            return;
        if (versionsAhead == 0)
            throw new InvalidDataException($"{Shape.NameOf(type)}.{member} is new, so raise the version");
        foreach (var command in _commands.Values.Where(one => type == _root && stored.ContainsKey(one.NameInSchema)))
        {
            if (command.Parameters.Any(one => ArgumentName(command, one.Position) == member && !one.HasDefaultValue))
                throw new InvalidDataException($"the new argument of {command} needs a default value");
        }

        if (!_hasOwnSerializer && Shape.Of(type) is ObjectShape { Type.IsAbstract: false } shape
            && (_visited.Contains((type, StoredUse.State)) || _visited.Contains((type, StoredUse.Argument)))
            && Array.Find(shape.Fields, one => one.Name == member) is { } field && shape.InitialValues.Varies(field))
            throw shape.InitialValues.Refusal(field);
    }

    private void AddCommand(ClassMethod command)
    {
        _commands.Add(command.Name, command);
        command.VisitTypes(Visit);
        var members = MembersOf(_root);
        members[command.NameInSchema] = Describe(command.Info.ReturnType);
        foreach (var parameter in command.Parameters)
            members[ArgumentName(command, parameter.Position)] = Describe(parameter.ParameterType);
        foreach (var parameter in _hasOwnSerializer ? [] : command.Parameters)
        {
            var type = parameter.ParameterType;
            ArgumentRanges.Add(PlaceOf(command, parameter.Position), type, command.TakesNull(parameter.Position));
            Shape.Require(type, command.Name, part => AddPartOfArgument(command, Shape.Of(part)));
        }
    }

    private void AddPartOfArgument(ClassMethod command, Shape shape)
    {
        _inArguments.Add((command, shape.Type));
        foreach (var (name, type) in (shape as UnionShape)?.Cases ?? [])
            ArgumentRanges.Add(PlaceOf(shape.Type, name), type);
        if (shape is not ObjectShape { Type.IsAbstract: false } own || Shape.IsOfFramework(own.Type))
            return;
        foreach (var field in own.Fields)
            ArgumentRanges.Add(PlaceOf(own.Type, field.Name), field.Type);
    }

    private void Visit(Type type, StoredUse use, string place)
    {
        if (!_hasOwnSerializer)
            Shape.Require(type, place, one => Add(one, use));
    }

    private void RequireExact(Type type, StoredUse use)
    {
        // The servers create the class itself, and never a type that derives from it.
        if (type != _root)
            ExactTypes.Require(type, use, _root.Assembly);
    }

    private void Add(Type type, StoredUse use)
    {
        var shape = Shape.Of(type);
        if (!_visited.Add((Nullable.GetUnderlyingType(type) ?? type, use)))
            return;
        RequireExact(type, use);
        if (shape is EnumShape names)
        {
            foreach (var name in names.Members.Keys)
                MembersOf(shape.Type)[name] = EnumMember;
        }

        foreach (var name in (shape as UnionShape)?.Cases.Keys ?? [])
            MembersOf(shape.Type)[name] = DerivedType;
        if (shape is not ObjectShape fields || Shape.IsOfFramework(shape.Type))
            return;
        var members = MembersOf(shape.Type);
        foreach (var subtype in fields.Subtypes.Where(subtype => subtype != shape.Type))
            members[StoredNames.Of(subtype)] = DerivedType;
        foreach (var field in shape.Type.IsAbstract ? [] : fields.Fields)
            members[field.Name] = Describe(field.Type);
        if (fields.HasIdentity)
            members[StoredFormat.Identity] = "";
    }

    private Members MembersOf(Type type)
    {
        _types.TryAdd(NameOf(type), (type, []));
        var known = _types[NameOf(type)];
        return known.Type == type
            ? known.Members
            : throw new NotSupportedException($"{known.Type} and {type} have one name; give one of them [StoredAs]");
    }

    /// <summary>Types with equal descriptions read each other's bytes. So an int may become a long.</summary>
    private string Describe(Type type) => Shape.TryOf(type) switch
    {
        _ when _hasOwnSerializer => "",
        CollectionShape items => $"[{string.Join(", ", items.ItemTypes.Select(Describe))}]",
        LeafShape { Type.IsEnum: false } leaf
            when Type.GetTypeCode(leaf.Type) is >= TypeCode.SByte and <= TypeCode.UInt64 => "an integer",
        var shape => NameOf(shape?.Type ?? type),
    };

    /// <summary>The name of a type without its namespace, so that it may move.</summary>
    private string NameOf(Type type)
    {
        if (type == _root)
            return Root;
        var name = StoredNames.Of(type).Split('`')[0];
        if (type.IsConstructedGenericType)
            name += $"<{string.Join(", ", type.GetGenericArguments().Select(Describe))}>";
        return type.DeclaringType is { } outer && !_root.IsAssignableTo(outer) && outer != _root.DeclaringType
            ? $"{NameOf(outer)}.{name}"
            : name;
    }
}
