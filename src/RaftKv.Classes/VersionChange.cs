using RaftKv.Classes.Json;
using RaftKv.KeyValue;

namespace RaftKv.Classes;

/// <summary>
/// The members in which the schemas of two versions differ. A version begins with a pause of all calls, so it converts
/// and searches only what it changes.
/// </summary>
internal sealed class VersionChange
{
    private readonly List<(string Type, string Member, bool IsCase, bool IsAdded)> _members = [];
    private readonly ClassSchema _code;

    // Whether nothing may be skipped. A version without ranges has converted everything, and so must a replay.
    private readonly bool _isUnknown;

    public VersionChange(ClassSchema code, HostedVersion from, HostedVersion to)
    {
        _code = code;
        var older = from.Number > 0 ? ClassSchema.Parse(from.Schema) : [];
        var newer = ClassSchema.Parse(to.Schema);
        _isUnknown = from.Number == 0 || !newer.Remove(ClassSchema.Ranges);
        newer.Remove(ClassSchema.Keys);
        foreach (var (type, after) in newer)
        {
            if (!older.TryGetValue(type, out var before))
                continue;
            foreach (var (member, description) in before.Where(one => !after.ContainsKey(one.Key)))
                _members.Add((type, member, ClassSchema.IsCase(description), IsAdded: false));
            foreach (var (member, description) in after.Where(one => !before.ContainsKey(one.Key)))
                _members.Add((type, member, ClassSchema.IsCase(description), IsAdded: true));
        }
    }

    /// <summary>Whether an enum member or a derived type goes.</summary>
    public bool RemovesCases => _members.Exists(one => one is { IsCase: true, IsAdded: false });

    /// <summary>Whether fields may come or go.</summary>
    public bool ChangesFields => _isUnknown || _members.Exists(one => !one.IsCase && !IsOfCommand(one.Member));

    /// <summary>Whether the arguments of a method may have another form.</summary>
    public bool ChangesArguments(ClassMethod method) => _isUnknown || _members.Exists(one => IsOfCommand(one.Member)
        ? one.Member.StartsWith($"{method.Name}(", StringComparison.Ordinal)
        : _code.MayOccurIn(method, one.Type));

    private static bool IsOfCommand(string member) => member != StoredFormat.Identity && member.EndsWith(')');
}
