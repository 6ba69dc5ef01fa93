using System.Runtime.InteropServices;
using RaftKv.Linearizability.Formats;

namespace RaftKv.Linearizability.Jepsen;

/// <summary>
/// Turns values into the strings of a <see cref="KvModel"/>. A string stays as it is, and every other value becomes its
/// EDN. If two different values would get the same text, such as 1 and "1", the later one gets a suffix.
/// </summary>
internal sealed class Names
{
    private readonly Dictionary<string, (string Name, bool IsString, int Suffixes)> _taken = [];

    public string Of(Datum value)
    {
        var isString = value.Kind == DatumKind.String;
        var name = isString ? value.Text : value.Canonical();
        for (var suffixes = 0; ; suffixes++)
        {
            ref var owner = ref CollectionsMarshal.GetValueRefOrAddDefault(_taken, name, out var exists);
            if (!exists)
                owner = (name, isString, suffixes);
            if (owner.IsString == isString && owner.Suffixes == suffixes)
                return owner.Name;
            name += isString ? " (string)" : " (not a string)";
        }
    }
}
