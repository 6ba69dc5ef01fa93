using System.ComponentModel;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Reflection;
using System.Runtime.Loader;
using System.Text;

namespace RaftKv.Programs;

/// <summary>
/// Registers callbacks for the whole process, as libraries for telemetry do, and makes the framework call them again
/// and again. Each callback takes some time, so a process often dies inside one.
/// </summary>
internal static class Callbacks
{
    /// <summary>Each process has its own static fields, so this tells which one runs.</summary>
    private static readonly object _process = new();

    private static readonly SortedSet<string> _called = new(StringComparer.Ordinal);

    public static async Task<int> RunAsync()
    {
        var (owner, output) = (_process, Console.Out);
        Register(kind =>
        {
            if (owner != _process)
                Environment.FailFast($"the {kind} of another process runs");
            _called.Add(kind);
            Thread.Sleep(20);
        });
        using var http = new HttpClient();
        await UseFrameworkAsync(http);
        output.WriteLine($"called: {string.Join(", ", _called)}");
        while (true)
            await UseFrameworkAsync(http);
    }

    private static void Register(Action<string> called)
    {
        ActivitySource.AddActivityListener(new ActivityListener
        {
            ShouldListenTo = _ => true,
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStarted = activity => called($"activity of {activity.Source.Name}"),
        });
        var meters = new MeterListener();
        meters.InstrumentPublished = (instrument, _) => meters.EnableMeasurementEvents(instrument);
        meters.SetMeasurementEventCallback<double>((instrument, _, _, _) => called($"meter {instrument.Meter.Name}"));
        meters.Start();
        DiagnosticListener.AllListeners.Subscribe(new Observer<DiagnosticListener>(source =>
        {
            called("new diagnostic source");
            source.Subscribe(new Observer<KeyValuePair<string, object?>>(_ => called($"event of {source.Name}")));
        }));
        Trace.Listeners.Add(new TextWriterTraceListener(new Writer(() => called("trace listener"))));
        Console.SetOut(new Writer(() => called("console")));
        Encoding.RegisterProvider(new Provider(() => called("encoding provider")));
        TypeDescriptor.AddProvider(new Describer(() => called("type description")), typeof(Writer));
        AssemblyLoadContext.GetLoadContext(typeof(Callbacks).Assembly)!.Resolving += (_, _) =>
        {
            called("resolver");
            return typeof(Callbacks).Assembly;
        };
    }

    private static async Task UseFrameworkAsync(HttpClient http)
    {
        using (var source = new ActivitySource("mine"))
            source.StartActivity("work")?.Dispose();
        using (var meter = new Meter("mine"))
            meter.CreateHistogram<double>("work").Record(1);
        using (var listener = new DiagnosticListener("mine"))
            listener.Write("work", 1);
        Trace.Write("work");
        Console.Write("work");
        _ = Encoding.GetEncoding("mine");
        _ = TypeDescriptor.GetReflectionType(typeof(Writer));
        try
        {
            _ = Assembly.Load($"Missing{Guid.NewGuid():N}");
        }
        catch (IOException)
        {
            // The resolver has returned another assembly.
        }

        try
        {
            using var response = await http.GetAsync(new Uri("http://localhost:1/"));
        }
        catch (HttpRequestException)
        {
            // Nobody listens there.
        }
    }

    private sealed class Writer(Action called) : StringWriter
    {
        public override void Write(string? value) => called();
    }

    private sealed class Provider(Action called) : EncodingProvider
    {
        public override Encoding? GetEncoding(int codepage) => null;

        public override Encoding? GetEncoding(string name)
        {
            if (name != "mine")
                return null;
            called();
            return Encoding.UTF8;
        }
    }

    /// <summary>Like most providers, it also asks the one that was registered before it.</summary>
    private sealed class Describer(Action called) : TypeDescriptionProvider(TypeDescriptor.GetProvider(typeof(Writer)))
    {
        public override Type GetReflectionType(Type objectType, object? instance)
        {
            called();
            return base.GetReflectionType(objectType, instance);
        }
    }

    private sealed class Observer<T>(Action<T> next) : IObserver<T>
    {
        public void OnNext(T value) => next(value);

        public void OnCompleted()
        {
        }

        public void OnError(Exception error)
        {
        }
    }
}
