using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>The settings that a seed draws before its world starts. Derive a record to add your own.</summary>
public record ScenarioSettings
{
    /// <summary>The faults that may occur.</summary>
    [JsonPropertyOrder(-1)]
    public required FaultSettings Faults { get; init; }

    /// <summary>Whether a property's type is a record that only groups other settings.</summary>
    internal static bool IsGroup(Type type) => type.IsClass
        && type.GetMethod(nameof(ToString), Type.EmptyTypes)!.IsDefined(typeof(CompilerGeneratedAttribute));

    /// <summary>Returns one line for each setting.</summary>
    internal IEnumerable<string> Describe()
    {
        var byName = Values().ToLookup(setting => setting.Name);
        foreach (var (group, name, text) in Values())
        {
            var isAmbiguous = group != name && byName[name].Count() > 1;
            var label = isAmbiguous ? $"{group}.{name}" : name;
            yield return $"{label,-22} {text}";
        }
    }

    /// <summary>Describes the settings that differ in others of the same type: <c>Nodes 3 → 2</c>.</summary>
    internal IEnumerable<string> ChangesTo(ScenarioSettings other) =>
        from before in Values()
        join after in other.Values() on (before.Group, before.Name) equals (after.Group, after.Name)
        where before != after
        select $"{before.Name} {before.Text} → {after.Text}";

    private static IEnumerable<(string Name, object? Value)> PropertiesOf(object record) => record.GetType()
        .GetProperties(BindingFlags.Instance | BindingFlags.Public)
        .Select(property => (property.Name, property.GetValue(record)));

    private static string Text(object? value) => value switch
    {
        TimeSpan time => Seconds.Duration(time),
        IEnumerable items and not string => $"[{string.Join(", ", items.Cast<object?>().Select(Text))}]",
        not null when IsGroup(value.GetType()) =>
            string.Join(", ", PropertiesOf(value).Select(each => $"{each.Name} {Text(each.Value)}")),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture) ?? "",
    };

    /// <summary>Gives each fault of messages a line of its own, so that a report can name a single one.</summary>
    private static IEnumerable<(string Name, object? Value)> Unfold((string Name, object? Value) setting) =>
        setting.Value is MessageConditions messages
            ? PropertiesOf(messages).Select(each => ($"{setting.Name}.{each.Name}", each.Value))
            : [setting];

    private IEnumerable<(string Group, string Name, string Text)> Values() =>
        from property in PropertiesOf(this)
        from member in property.Value is { } value && IsGroup(value.GetType()) ? PropertiesOf(value) : [property]
        from setting in Unfold(member)
        where setting.Value is not null
        select (property.Name, setting.Name, Text(setting.Value));
}
