using System.Collections;
using System.Diagnostics;
using System.Reflection;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Watches .NET's generic host in a program: its start, and the exception of a <c>BackgroundService</c> for which it
/// stops. Before .NET 11, the host only logs that exception, and the process exits with code 0.
/// </summary>
/// <remarks>A program may bring any version of the host, so this reads its fields by their names.</remarks>
internal static class GenericHost
{
    private const string HostBuilt = "HostBuilt";
    private const string HostType = "Microsoft.Extensions.Hosting.Internal.Host";

    public static void Install()
    {
        DiagnosticListener.AllListeners.Subscribe(new Observer<DiagnosticListener>(source =>
        {
            if (source.Name == "Microsoft.Extensions.Hosting")
                source.Subscribe(new Observer<KeyValuePair<string, object?>>(Remember), name => name == HostBuilt);
        }));
        // The host awaits each service, and so throws its exception again just before it decides to stop.
        AppDomain.CurrentDomain.FirstChanceException += (_, thrown) => Notice(thrown.Exception);
    }

    /// <summary>Returns whether a host has begun to start its services, and has not reported its start.</summary>
    public static bool IsStarting(object host) =>
        Read(host, "_hostedServices") is not null && !HasStarted(host);

    public static bool HasStarted(object host) => HasSignalled(host, "_startedSource");

    public static bool IsRunning(object host) => HasStarted(host) && !HasSignalled(host, "_stoppingSource");

    /// <summary>Returns whether an exception has come through an asynchronous method of the host.</summary>
    public static bool HasPassed(Exception thrown, string method) =>
        $"{new StackTrace(thrown)}".Contains($" {HostType}.{method}(", StringComparison.Ordinal)
        || (thrown is AggregateException { InnerException: { } inner } && HasPassed(inner, method));

    private static void Remember(KeyValuePair<string, object?> written)
    {
        if (written is { Key: HostBuilt, Value: { } host })
            ProgramProcess.Current.GenericHosts.Add(host);
    }

    private static void Notice(Exception thrown)
    {
        if (!HookTable.IsInside || ProgramProcess.Current is not { HasEnded: false, HasFailedService: false } process)
            return;
        using var outside = HookTable.Leave();
        Witness.Current.NoticeException(process, thrown);
        if (process.GenericHosts.Exists(host => StopsFor(host, thrown)))
            process.Host.ServiceFailed(process, thrown);
        else
            process.FailedStart?.Thrown(thrown);
    }

    private static bool StopsFor(object host, Exception thrown)
    {
        var services = Read(host, "_hostedServices") as IList ?? Array.Empty<object>();
        var tasks = services.Cast<object>().Select(service => Read(service, "_executeTask")).OfType<Task>();
        if (!tasks.Any(task => HasEndedWith(task, thrown, host)))
            return false;
        return $"{Read(Read(host, "_options"), "<BackgroundServiceExceptionBehavior>k__BackingField")}" == "StopHost";
    }

    /// <summary>A cancellation counts only while the host runs. An HTTP request ends so after its time-out.</summary>
    private static bool HasEndedWith(Task task, Exception thrown, object host) => task.IsCanceled
        ? thrown is OperationCanceledException && !HasSignalled(host, "_stoppingSource")
        : task.IsFaulted && task.Exception.InnerException == thrown;

    private static bool HasSignalled(object host, string source) =>
        Read(Read(host, "_applicationLifetime"), source) is CancellationTokenSource { IsCancellationRequested: true };

    private static object? Read(object? owner, string name)
    {
        for (var type = owner?.GetType(); type is not null; type = type.BaseType)
        {
            if (type.Namespace?.StartsWith("Microsoft.Extensions.Hosting", StringComparison.Ordinal) == true
                && type.GetField(name, BindingFlags.Instance | BindingFlags.NonPublic) is { } field)
                return field.GetValue(owner);
        }

        return null;
    }
}
