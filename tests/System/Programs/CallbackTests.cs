using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>The framework calls no code of another process, whether that process lives or is dead.</summary>
public sealed partial class CallbackTests(SharedWorkers workers) : IClassFixture<SharedWorkers>
{
    private const BindingFlags Static = BindingFlags.Static | BindingFlags.Public | BindingFlags.DeclaredOnly;

    /// <summary>The members that the search finds although their types need no entry in the table.</summary>
    private static readonly string[] _others =
    [
        // A listed type has the field.
        "Contract.ContractFailed", "Encoding.RegisterProvider", "FtpWebRequest.DefaultCachePolicy",
        "GlobalProxySelection.Select",

        // The value belongs to a thread or to an asynchronous flow.
        "AsyncOperationManager.SynchronizationContext", "ProjectData.SetProjectError",
        "SynchronizationContext.SetSynchronizationContext", "Thread.CurrentPrincipal", "Thread.SetData",
        "Transaction.Current",

        // The simulator replaces these, or refuses their system calls.
        "NativeLibrary.SetDllImportResolver", "NetworkChange.NetworkAddressChanged",
        "NetworkChange.NetworkAvailabilityChanged", "NetworkChange.RegisterNetworkChange",

        // Only native code, the collector or another operating system would call them.
        "ComWrappers.RegisterForMarshalling", "ComWrappers.RegisterForTrackerSupport",
        "GC.RegisterNoGCRegionCallback", "ObjectiveCMarshal.SetMessageSendPendingException", "Registry.SetValue",

        // They change only their arguments.
        "Buffer.SetByte", "CallSiteOps.AddRule", "CallSiteOps.SetNotMatched", "CollectionsMarshal.SetCount",
        "ComponentEndpointConventionBuilderHelper.AddRenderMode", "HttpMetricsEnrichmentContext.AddCallback",
        "LoggerProviderOptions.RegisterProviderOptions", "TypedReference.SetTypedReference",
        "XmlSerializableServices.AddDefaultSchema",
    ];

    [ProgramFact]
    public void Each_process_has_only_its_own_listeners_and_none_blocks_its_successor()
    {
        var options = OrdinaryPrograms.Options("callbacks", FaultKinds.Crashes, withClient: false) with
        {
            Nodes = 2,
            Duration = TimeSpan.FromSeconds(10),
        };

        var result = workers.Trace(options, seeds: 20)
            .First(each => each.Violation is not null || each.Lines(TraceKind.Start).Count() > 3);

        Assert.Null(result.Violation);
        // The last process of each host has used the framework to the end.
        var lasts = result.Trace.Where(line => line.Kind is TraceKind.Start or TraceKind.Output)
            .GroupBy(line => line.Node).Select(lines => lines.Last().Text);
        string[] kinds =
        [
            "activity of mine", "activity of System.Net.Http", "meter mine", "meter System.Net.Http",
            "meter System.Net.NameResolution", "new diagnostic source", "event of mine",
            "event of HttpHandlerDiagnosticListener", "trace listener", "console", "encoding provider", "resolver",
            "type description",
        ];
        var called = Assert.Single(lasts.Distinct());
        Assert.All(kinds, kind => Assert.Contains(kind, called, StringComparison.Ordinal));
    }

    /// <summary>The program finds all static events and properties by reflection.</summary>
    [ProgramFact]
    public void No_handler_or_setting_of_the_framework_reaches_another_process()
    {
        // These numbers belong to the real process, or to a real thread.
        string[] shared = ["GCSettings.", "Regex.CacheSize", ".IndentLevel"];
        var options = OrdinaryPrograms.Options("settings", FaultKinds.None, withClient: false) with { Nodes = 2 };

        var result = workers.Trace(options, seeds: 1).Single();

        Assert.Null(result.Violation);
        var lines = result.Trace.Where(line => line.Kind == TraceKind.Output)
            .Where(line => !shared.Any(name => line.Text.Contains(name, StringComparison.Ordinal)))
            .ToLookup(line => line.Node, line => line.Text);
        Assert.Empty(lines["node2"].Except(lines["node1"]));
        Assert.Equal(lines["node1"], lines["node2"]);
    }

    /// <summary>Searches both frameworks for static members through which a program can leave its code there.</summary>
    [ProgramFact]
    public void Every_type_that_keeps_callbacks_is_listed()
    {
        var folders = new[] { typeof(object), typeof(Microsoft.AspNetCore.Http.HttpContext) }
            .Select(type => Path.GetDirectoryName(type.Assembly.Location)!);
        var types = folders.SelectMany(folder => Directory.GetFiles(folder, "*.dll"))
            .SelectMany(file => Assembly.Load(Path.GetFileNameWithoutExtension(file)).GetExportedTypes())
            .Distinct().ToList();

        var found = types.Except(FrameworkFields.Types).SelectMany(type => type.GetMembers(Static)).Where(TakesCode)
            .Select(member => $"{member.DeclaringType!.Name}.{member.Name}").Distinct().Order(StringComparer.Ordinal);

        Assert.Equal("", string.Join(", ", found.Except(_others)));
    }

    private static bool TakesCode(MemberInfo member) => member switch
    {
        EventInfo => true,
        PropertyInfo { SetMethod.IsPublic: true } property => CanBeCode(property.PropertyType),
        PropertyInfo { PropertyType: var type } =>
            type.IsClass && type.IsAssignableTo(typeof(IList)) && type.GetMember("Add").Length > 0,
        FieldInfo { IsInitOnly: false, IsLiteral: false } field => CanBeCode(field.FieldType),
        MethodInfo method => Registration().IsMatch(method.Name) && !method.IsDefined(typeof(ExtensionAttribute))
            && (method.ReturnType == typeof(void) || method.ReturnType == typeof(IDisposable))
            && method.GetParameters().Any(parameter => CanBeCode(parameter.ParameterType)),
        _ => false,
    };

    private static bool CanBeCode(Type type) => type.IsAssignableTo(typeof(Delegate))
        || type is { IsSealed: false, IsGenericParameter: false, HasElementType: false };

    [GeneratedRegex("^(Add|Register|UnsafeRegister|Subscribe|Set|Attach|Install)([A-Z]|$)")]
    private static partial Regex Registration();
}
