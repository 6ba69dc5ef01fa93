using System.Collections;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Reflection;
using System.Runtime.Loader;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The fields in which the framework keeps what a program sets or registers for its whole process: listeners, handlers
/// of events, providers and switches. The locks under which the framework calls them are listed, too, because a
/// process may die inside a callback.
/// </summary>
/// <remarks>
/// A cache that the framework fills by calling the program belongs here, too. If it were shared, only a worker's first
/// seed would run that code. The fields are private, and <see cref="RequiredMembers"/> checks that they exist.
/// </remarks>
internal static class FrameworkFields
{
    private const BindingFlags Static = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private const string Diagnostics = ", System.Diagnostics.DiagnosticSource";

    /// <summary>Types, each with its static fields. Without names, all of them count.</summary>
    private static readonly (string Type, string Fields)[] _holders =
    [
        ("Microsoft.CSharp.RuntimeBinder.BinderEquivalence, Microsoft.CSharp", ""),
        ("System.AppContext", "s_dataStore s_switches UnhandledException FirstChanceException"),
        ("System.ComponentModel.LicenseManager, System.ComponentModel.TypeConverter", "s_context"),
        ("System.ComponentModel.ReflectTypeDescriptionProvider, System.ComponentModel.TypeConverter", "s_editorTables"),
        ("System.ComponentModel.TypeDescriptor, System.ComponentModel.TypeConverter", "Refreshed s_providerTable "
            + "s_providerTypeTable s_defaultProviderInitialized s_associationTable s_commonSyncObject"),
        ("System.Console, System.Console", ""),
        ("System.Data.Common.DbProviderFactories, System.Data.Common", ""),
        ("System.Diagnostics.Activity" + Diagnostics,
            "s_defaultIdFormat <ForceDefaultIdFormat>k__BackingField <TraceIdGenerator>k__BackingField CurrentChanged"),
        ("System.Diagnostics.ActivitySource" + Diagnostics, ""),
        ("System.Diagnostics.Debug", ""),
        ("System.Diagnostics.DiagnosticListener" + Diagnostics, ""),
        ("System.Diagnostics.DistributedContextPropagator" + Diagnostics, ""),
        ("System.Diagnostics.Metrics.Instrument" + Diagnostics, ""),
        ("System.Diagnostics.Metrics.Meter" + Diagnostics, ""),
        ("System.Diagnostics.Metrics.MeterListener" + Diagnostics, ""),
        ("System.Diagnostics.Switch, System.Diagnostics.TraceSource", "Initializing s_switches"),
        ("System.Diagnostics.Trace, System.Diagnostics.TraceSource", ""),
        ("System.Diagnostics.TraceInternal, System.Diagnostics.TraceSource", ""),
        ("System.Diagnostics.TraceSource, System.Diagnostics.TraceSource", "Initializing s_tracesources"),
        ("System.Drawing.SystemColors, System.Drawing.Primitives", ""),
        ("System.Globalization.CultureInfo", "s_DefaultThreadCurrentCulture s_DefaultThreadCurrentUICulture"),
        ("System.IO.FileSystemWatcher+INotify, System.IO.FileSystem.Watcher", ""),
        ("System.Net.AuthenticationManager, System.Net.Requests", ""),
        ("System.Net.Http.HttpClient, System.Net.Http", ""),
        ("System.Net.HttpWebRequest, System.Net.Requests", ""),
        ("System.Net.ServicePointManager, System.Net.Requests", ""),
        ("System.Net.WebRequest, System.Net.Requests", ""),
        ("System.Reflection.Assembly", "s_overriddenEntryAssembly"),
        ("System.Runtime.CompilerServices.ContractHelper", ""),
        ("System.Runtime.ExceptionServices.ExceptionHandling", ""),
        ("System.Runtime.Loader.AssemblyLoadContext", "AssemblyLoad TypeResolve ResourceResolve AssemblyResolve"),
        ("System.Security.Claims.ClaimsPrincipal, System.Security.Claims", ""),
        ("System.Security.Cryptography.CryptoConfig, System.Security.Cryptography", "appNameHT appOidHT"),
        ("System.Security.Cryptography.DSACryptoServiceProvider, System.Security.Cryptography", ""),
        ("System.Security.Cryptography.RSACryptoServiceProvider, System.Security.Cryptography", ""),
        ("System.Text.EncodingProvider", ""),
        ("System.Threading.Tasks.TaskScheduler", "UnobservedTaskException"),
        ("System.Threading.Thread+LocalDataStore", ""),
        ("System.Transactions.TransactionManager, System.Transactions.Local", ""),
        ("System.UriParser, System.Private.Uri", ""),
    ];

    /// <summary>
    /// The sources of identifiers that programs see or send. Shared ones would be drawn only in a worker's first seed,
    /// and count on in the next.
    /// </summary>
    private static readonly (string Type, string Fields)[] _identifiers =
    [
        ("System.Net.Mime.MimeMultiPart, System.Net.Mail", "s_boundary"),
        ("System.Transactions.InternalTransaction, System.Transactions.Local", "s_instanceIdentifier _nextHash"),
    ];

    /// <summary>The further fields that <see cref="Find"/> reads.</summary>
    private static readonly (string Type, string Fields)[] _ofObjects =
    [
        ("System.AppDomain", "ProcessExit DomainUnload"),
        ("System.Diagnostics.ActivitySource" + Diagnostics, "s_activeSources _listeners"),
        ("System.Diagnostics.DiagnosticListener" + Diagnostics, "s_allListeners _next _subscriptions"),
        ("System.Diagnostics.DiagnosticListener+AllListenerObservable" + Diagnostics, "_subscriptions"),
        ("System.Diagnostics.Metrics.Instrument" + Diagnostics, "_subscriptions"),
        ("System.Diagnostics.Metrics.Meter" + Diagnostics, "s_allMeters _instruments _nonObservableInstrumentsCache"),
        ("System.Diagnostics.SynchronizedList`1" + Diagnostics, "_volatileArray"),
        ("System.Runtime.Loader.AssemblyLoadContext", "_resolving _resolvingUnmanagedDll _unloading"),
    ];

    public static IEnumerable<(string Type, string Fields)> Names => [.. _holders, .. _identifiers, .. _ofObjects];

    /// <summary>The types whose static fields are listed.</summary>
    public static IEnumerable<Type> Types => _holders.Select(holder => Type.GetType(holder.Type)).OfType<Type>();

    /// <summary>Returns the static fields, and those of the objects that the framework creates only once.</summary>
    /// <returns>Each field with its object, which is null for a static field.</returns>
    public static List<(FieldInfo Field, object? Owner)> Find()
    {
        var meters = ListOf<Meter>(typeof(Meter), null, "s_allMeters");
        // The meter of the runtime would report real values.
        (meters as List<Meter>)?.RemoveAll(meter => meter.Name == "System.Runtime");
        var instruments = meters.SelectMany(meter => ListOf<Instrument>(typeof(Meter), meter, "_instruments"));
        var sources = ListOf<ActivitySource>(typeof(ActivitySource), null, "s_activeSources");
        return
        [
            .. _holders.Concat(_identifiers).SelectMany(StaticsOf).Select(field => (field, default(object))),
            .. Of([AppDomain.CurrentDomain], "ProcessExit", "DomainUnload"),
            .. Of(AssemblyLoadContext.All, "_resolving", "_resolvingUnmanagedDll", "_unloading"),
            .. Of([DiagnosticListener.AllListeners], "_subscriptions"),
            .. Of(DiagnosticListeners(), "_subscriptions"),
            .. Of(sources, "_listeners"),
            .. Of(meters, "_instruments", "_nonObservableInstrumentsCache"),
            .. Of(instruments, "_subscriptions"),
        ];
    }

    private static IEnumerable<FieldInfo> StaticsOf((string Type, string Fields) holder) =>
        (Type.GetType(holder.Type)?.GetFields(Static) ?? [])
        .Where(field => !field.IsLiteral && !field.IsDefined(typeof(ThreadStaticAttribute)))
        .Where(field => holder.Fields.Length == 0 || holder.Fields.Split(' ').Contains(field.Name));

    private static IEnumerable<(FieldInfo, object?)> Of(IEnumerable<object> owners, params string[] names) =>
        from owner in owners
        from name in names
        let field = FieldOf(owner.GetType(), name)
        where field is not null
        select (field, owner);

    private static FieldInfo? FieldOf(Type? type, string name) =>
        type is null ? null : type.GetField(name, Instance) ?? FieldOf(type.BaseType, name);

    private static IEnumerable<object> DiagnosticListeners()
    {
        var type = typeof(DiagnosticListener);
        for (var next = Read(type, null, "s_allListeners"); next is not null; next = Read(type, next, "_next"))
            yield return next;
    }

    private static IEnumerable<T> ListOf<T>(Type type, object? owner, string name)
    {
        var list = Read(type, owner, name);
        var items = list is null or IEnumerable ? list : Read(list.GetType(), list, "_volatileArray");
        return items as IEnumerable<T> ?? [];
    }

    private static object? Read(Type type, object? owner, string name) =>
        type.GetField(name, Static | Instance)?.GetValue(owner);
}
