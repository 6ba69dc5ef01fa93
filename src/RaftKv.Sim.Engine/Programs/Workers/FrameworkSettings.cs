using System.Collections;
using System.Reflection;
using System.Runtime;
using System.Text.RegularExpressions;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Resets what a program can set or register for its whole process, such as <c>Console.SetOut</c> or a switch of
/// <see cref="AppContext"/>. All seeds of a worker share one real process, so the next seed would see it.
/// </summary>
/// <remarks>The fields are private. One that a version of .NET lacks is skipped.</remarks>
internal sealed class FrameworkSettings
{
    private const BindingFlags Static = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>Types, each with the fields that hold its settings. Without names, all static fields do.</summary>
    private static readonly (string Type, string Fields)[] _holders =
    [
        ("System.AppContext", "s_dataStore s_switches"),
        ("System.ComponentModel.LicenseManager, System.ComponentModel.TypeConverter", "s_context"),
        ("System.ComponentModel.TypeDescriptor, System.ComponentModel.TypeConverter", "Refreshed"),
        ("System.Console, System.Console", ""),
        ("System.Data.Common.DbProviderFactories, System.Data.Common", ""),
        ("System.Diagnostics.Activity, System.Diagnostics.DiagnosticSource",
            "s_defaultIdFormat <ForceDefaultIdFormat>k__BackingField <TraceIdGenerator>k__BackingField"),
        ("System.Diagnostics.Debug", ""),
        ("System.Diagnostics.DistributedContextPropagator, System.Diagnostics.DiagnosticSource", ""),
        ("System.Diagnostics.Switch, System.Diagnostics.TraceSource", "Initializing"),
        ("System.Diagnostics.Trace, System.Diagnostics.TraceSource", ""),
        ("System.Diagnostics.TraceInternal, System.Diagnostics.TraceSource", ""),
        ("System.Diagnostics.TraceSource, System.Diagnostics.TraceSource", "Initializing"),
        ("System.Drawing.SystemColors, System.Drawing.Primitives", ""),
        ("System.Net.AuthenticationManager, System.Net.Requests", ""),
        ("System.Net.Http.HttpClient, System.Net.Http", ""),
        ("System.Net.HttpWebRequest, System.Net.Requests", ""),
        ("System.Net.ServicePointManager, System.Net.Requests", ""),
        ("System.Net.WebRequest, System.Net.Requests", ""),
        ("System.Reflection.Assembly", "s_overriddenEntryAssembly"),
        ("System.Runtime.CompilerServices.ContractHelper", ""),
        ("System.Runtime.ExceptionServices.ExceptionHandling", ""),
        ("System.Security.Claims.ClaimsPrincipal, System.Security.Claims", ""),
        ("System.Security.Cryptography.CryptoConfig, System.Security.Cryptography", "appNameHT appOidHT"),
        ("System.Security.Cryptography.DSACryptoServiceProvider, System.Security.Cryptography", ""),
        ("System.Security.Cryptography.RSACryptoServiceProvider, System.Security.Cryptography", ""),
        ("System.Text.EncodingProvider", ""),
        ("System.Transactions.TransactionManager, System.Transactions.Local", ""),
        ("System.UriParser, System.Private.Uri", ""),
    ];

    private readonly List<Action> _resets = [];

    /// <summary>Remembers the present settings.</summary>
    public FrameworkSettings()
    {
        foreach (var field in _holders.SelectMany(FieldsOf))
            Save(field);
        Save(Regex.CacheSize, size => Regex.CacheSize = size);
        Save(GCSettings.LatencyMode, mode => GCSettings.LatencyMode = mode);
        Save(GCSettings.LargeObjectHeapCompactionMode, mode => GCSettings.LargeObjectHeapCompactionMode = mode);
    }

    /// <summary>Goes back to the remembered settings.</summary>
    public void Restore() => _resets.ForEach(reset => reset());

    private static IEnumerable<FieldInfo> FieldsOf((string Type, string Fields) holder) =>
        (Type.GetType(holder.Type)?.GetFields(Static) ?? [])
        .Where(field => !field.IsLiteral)
        .Where(field => holder.Fields.Length == 0 || holder.Fields.Split(' ').Contains(field.Name));

    private static void Refill(IDictionary table, List<DictionaryEntry> entries)
    {
        table.Clear();
        entries.ForEach(entry => table.Add(entry.Key, entry.Value));
    }

    private void Save<T>(T value, Action<T> set) => _resets.Add(() => set(value));

    private void Save(FieldInfo field)
    {
        var value = field.GetValue(null);
        if (!field.IsInitOnly)
            Save(value, old => field.SetValue(null, old));
        if (value is not IDictionary { IsReadOnly: false } table)
            return;
        var entries = new List<DictionaryEntry>();
        foreach (DictionaryEntry entry in table)
            entries.Add(entry);
        Save(entries, old => Refill(table, old));
    }
}
