using Microsoft.Extensions.Configuration;
using RaftKv.Server;

namespace RaftKv.Extensions;

/// <summary>Reads the setting <c>Permissions</c> of a class's server. It has a list of names for each level.</summary>
internal static class PermissionSettings
{
    private static readonly string _levels = string.Join(", ", Enum.GetNames<ClassPermission>());

    /// <exception cref="ArgumentException">The section has another form; the message names the place.</exception>
    public static ClassPermissions Read(IConfigurationSection section)
    {
        if (!string.IsNullOrEmpty(section.Value))
            throw new ArgumentException($"{section.Path} is '{section.Value}', but must have the lists {_levels}.");
        Dictionary<string, ClassPermission> byName = [];
        foreach (var list in section.GetChildren())
        {
            var permission = PermissionOf(list);
            foreach (var name in NamesIn(list))
            {
                if (!byName.TryGetValue(name, out var other) || other < permission)
                    byName[name] = permission;
            }
        }

        return new ClassPermissions(byName);
    }

    private static ClassPermission PermissionOf(IConfigurationSection list) =>
        Enum.GetNames<ClassPermission>().Contains(list.Key, StringComparer.OrdinalIgnoreCase)
            ? Enum.Parse<ClassPermission>(list.Key, ignoreCase: true)
            : throw new ArgumentException($"{list.Path} is unknown; the lists are {_levels}.");

    /// <summary>A single name needs no list.</summary>
    private static IEnumerable<string> NamesIn(IConfigurationSection list) =>
        list.GetChildren().Concat(string.IsNullOrEmpty(list.Value) ? [] : [list]).Select(NameIn);

    private static string NameIn(IConfigurationSection item) => string.IsNullOrWhiteSpace(item.Value)
        ? throw new ArgumentException($"{item.Path} must be the common name of a client's certificate.")
        : item.Value;
}
