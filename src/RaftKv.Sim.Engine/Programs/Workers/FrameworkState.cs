using System.Collections;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Reflection;
using System.Runtime.Loader;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Removes what the programs of a seed have left in the static fields of the framework: counters, event handlers and
/// listeners. The next seed would call the code of processes that no longer exist.
/// </summary>
/// <remarks>The fields are private. One that a version of .NET lacks is skipped.</remarks>
internal sealed class FrameworkState
{
    private const BindingFlags Any =
        BindingFlags.Static | BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private const string KeyFolders = "Microsoft.AspNetCore.DataProtection.Repositories.DefaultKeyStorageDirectories, "
        + "Microsoft.AspNetCore.DataProtection";

    private readonly List<(FieldInfo Field, object? Owner, object? Value)> _saved = [];

    /// <summary>Remembers the present state.</summary>
    public FrameworkState()
    {
        foreach (var counter in TypesWithCounters.Select(name => Type.GetType(name)).OfType<Type>()
            .SelectMany(type => type.GetFields(Any)).Where(field => field.IsStatic && field.FieldType == typeof(long)))
            _saved.Add((counter, null, 0L));
        Save(typeof(Task), null, "s_taskIdCounter");
        Save(typeof(TaskScheduler), null, "s_taskSchedulerIdCounter", "UnobservedTaskException");
        Save(typeof(AppContext), null, "UnhandledException", "FirstChanceException");
        Save(typeof(AppDomain), AppDomain.CurrentDomain, "ProcessExit", "DomainUnload");
        Save(typeof(AssemblyLoadContext), null, "AssemblyLoad", "TypeResolve", "ResourceResolve", "AssemblyResolve");
        Save(typeof(AssemblyLoadContext), AssemblyLoadContext.Default, "_resolving", "_unloading");
        Save(typeof(CultureInfo), null, "s_DefaultThreadCurrentCulture", "s_DefaultThreadCurrentUICulture");
        Save(typeof(Activity), null, "s_currentRootId", "CurrentChanged");
        Save(DiagnosticListener.AllListeners.GetType(), DiagnosticListener.AllListeners, "_subscriptions");
        // Data Protection creates the folder of its keys when it first asks for it.
        if (Type.GetType(KeyFolders) is { } keys && Read(keys, null, "_defaultDirectoryLazy") is { } folder)
            Save(folder.GetType(), folder, "_state", "_factory", "_value");
    }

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
    public void Restore()
    {
        foreach (var (field, owner, value) in _saved)
            field.SetValue(owner, value);
        foreach (var listener in ListOf<ActivityListener>(typeof(ActivitySource), "s_allListeners"))
            listener.Dispose();
        foreach (var source in ListOf<ActivitySource>(typeof(ActivitySource), "s_activeSources"))
        {
            if (!IsOfFramework(source.Name))
                source.Dispose();
        }

        foreach (var listener in ListOf<MeterListener>(typeof(MeterListener), "s_allStartedListeners"))
        {
            listener.MeasurementsCompleted = null;
            listener.Dispose();
        }

        // The meter of the runtime would report real values.
        (Read(typeof(Meter), null, "s_allMeters") as List<Meter>)?
            .RemoveAll(each => each.Scope is not null || !IsOfFramework(each.Name) || each.Name == "System.Runtime");
        RestoreDiagnosticListeners();
    }

    /// <summary>The framework creates its sources of events once, and keeps them in static fields.</summary>
    private static bool IsOfFramework(string name) => name is "" or "HttpHandlerDiagnosticListener"
        || name.StartsWith("System.", StringComparison.Ordinal)
        || name.StartsWith("Experimental.System.", StringComparison.Ordinal);

    private static void RestoreDiagnosticListeners()
    {
        var type = typeof(DiagnosticListener);
        for (var next = Read(type, null, "s_allListeners"); next is DiagnosticListener source;)
        {
            next = Read(type, source, "_next");
            // Disposing would call the subscribers.
            type.GetField("_subscriptions", Any)?.SetValue(source, null);
            if (!IsOfFramework(source.Name))
                source.Dispose();
        }
    }

    private static T[] ListOf<T>(Type type, string name)
    {
        var list = Read(type, null, name);
        var items = list as IEnumerable ?? (list is null ? null : Read(list.GetType(), list, "_volatileArray"));
        return [.. (items as IEnumerable ?? Array.Empty<T>()).OfType<T>()];
    }

    private static object? Read(Type type, object? owner, string name) => type.GetField(name, Any)?.GetValue(owner);

    private void Save(Type type, object? owner, params string[] names)
    {
        foreach (var field in names.Select(name => type.GetField(name, Any)).OfType<FieldInfo>())
            _saved.Add((field, owner, field.GetValue(owner)));
    }
}
