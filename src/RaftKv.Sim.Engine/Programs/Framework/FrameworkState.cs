using System.Reflection;
using System.Runtime;
using System.Text.RegularExpressions;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Resets the counters and settings of the framework that all processes of a seed share. All seeds of a worker share
/// one real process, so the next seed would see them.
/// </summary>
/// <remarks>The fields are private. Those of ASP.NET Core are skipped if the system does not use it.</remarks>
internal sealed class FrameworkState
{
    private const BindingFlags Any =
        BindingFlags.Static | BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private const string KeyFolders = "Microsoft.AspNetCore.DataProtection.Repositories.DefaultKeyStorageDirectories, "
        + "Microsoft.AspNetCore.DataProtection";

    private readonly List<Action> _resets = [];

    /// <summary>Remembers the present state.</summary>
    public FrameworkState()
    {
        foreach (var counter in TypesWithCounters.Select(name => Type.GetType(name)).OfType<Type>()
            .SelectMany(type => type.GetFields(Any)).Where(field => field.IsStatic && field.FieldType == typeof(long)))
            Save(0L, first => counter.SetValue(null, first));
        foreach (var (type, field) in Counters)
            Save(Type.GetType(type)!, null, field);
        // Data Protection creates the folder of its keys when it first asks for it.
        if (Type.GetType(KeyFolders)?.GetField("_defaultDirectoryLazy", Any)?.GetValue(null) is { } folder)
            Save(folder.GetType(), folder, "_state", "_factory", "_value");
        Save(Regex.CacheSize, size => Regex.CacheSize = size);
        Save(GCSettings.LatencyMode, mode => GCSettings.LatencyMode = mode);
        Save(GCSettings.LargeObjectHeapCompactionMode, mode => GCSettings.LargeObjectHeapCompactionMode = mode);
    }

    /// <summary>The static fields from which .NET numbers its objects.</summary>
    public static (string Type, string Field)[] Counters =>
    [
        ("System.Diagnostics.Activity, System.Diagnostics.DiagnosticSource", "s_currentRootId"),
        ("System.Net.Http.HttpConnectionBase, System.Net.Http", "s_connectionCounter"),
        ("System.Threading.Tasks.Task", "s_taskIdCounter"),
        ("System.Threading.Tasks.TaskScheduler", "s_taskSchedulerIdCounter"),
    ];

    /// <summary>
    /// The types that number the connections and requests of ASP.NET Core, from the real time on. The numbers appear in
    /// log messages, so each seed starts them at 0.
    /// </summary>
    public static string[] TypesWithCounters =>
    [
        "Microsoft.AspNetCore.Connections.CorrelationIdGenerator, "
            + "Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets",
        "Microsoft.AspNetCore.Http.Features.HttpRequestIdentifierFeature, Microsoft.AspNetCore.Http",
    ];

    /// <summary>Goes back to the remembered state.</summary>
    public void Restore() => _resets.ForEach(reset => reset());

    private void Save<T>(T value, Action<T> set) => _resets.Add(() => set(value));

    private void Save(Type type, object? owner, params string[] names)
    {
        foreach (var field in names.Select(name => type.GetField(name, Any)).OfType<FieldInfo>())
            Save(field.GetValue(owner), value => field.SetValue(owner, value));
    }
}
