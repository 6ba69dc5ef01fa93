using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace RaftKv.Mutation;

/// <summary>Runs tests of some assemblies in this process, one at a time.</summary>
internal sealed class UnitTests
{
    private readonly OrderedDictionary<ITestCase, ITestFrameworkExecutor> _executors = [];

    /// <summary>Finds the tests whose class has a name that begins with one of these.</summary>
    public UnitTests(Assembly[] assemblies, params string[] classes)
    {
        var framework = new XunitTestFramework(new Sink(_ => { }));
        foreach (var assembly in assemblies)
        {
            var executor = framework.GetExecutor(assembly.GetName());
            foreach (var test in Find(framework, assembly).Where(IsWanted).DistinctBy(test => test.DisplayName))
                _executors.Add(test, executor);
        }

        bool IsWanted(ITestCase test) => Array.Exists(
            classes, name => test.TestMethod.TestClass.Class.Name.StartsWith(name, StringComparison.Ordinal));
    }

    public IReadOnlyList<ITestCase> Cases => _executors.Keys;

    /// <summary>Runs a test.</summary>
    /// <returns>Whether it passed, and its CPU time, which does not depend on the load of the machine.</returns>
    public (bool Passed, TimeSpan Time) Run(ITestCase test)
    {
        var passed = true;
        var began = Environment.CpuUsage.TotalTime;
        using var sink = new Sink(message => passed &= message is not (ITestFailed or IErrorMessage));
        _executors[test].RunTests([test], sink, new Options());
        sink.WaitForEnd();
        return (passed, Environment.CpuUsage.TotalTime - began);
    }

    private static List<ITestCase> Find(XunitTestFramework framework, Assembly assembly)
    {
        var found = new List<ITestCase>();
        using var discoverer = framework.GetDiscoverer(Reflector.Wrap(assembly));
        using var sink = new Sink(message =>
        {
            if (message is ITestCaseDiscoveryMessage { TestCase: var test })
                found.Add(test);
        });
        discoverer.Find(includeSourceInformation: false, sink, new Options());
        sink.WaitForEnd();
        return found;
    }

    /// <summary>Receives what happens in a run.</summary>
    private sealed class Sink(Action<IMessageSinkMessage> received) : IMessageSink, IDisposable
    {
        private readonly ManualResetEventSlim _ended = new();

        public bool OnMessage(IMessageSinkMessage message)
        {
            received(message);
            if (message is IDiscoveryCompleteMessage or ITestAssemblyFinished)
                _ended.Set();
            return true;
        }

        public void WaitForEnd() => _ended.Wait();

        public void Dispose() => _ended.Dispose();
    }

    /// <summary>The default settings.</summary>
    private sealed class Options : ITestFrameworkDiscoveryOptions, ITestFrameworkExecutionOptions
    {
        private readonly Dictionary<string, object?> _values = [];

        public TValue GetValue<TValue>(string name) =>
            _values.TryGetValue(name, out var value) ? (TValue)value! : default!;

        public void SetValue<TValue>(string name, TValue value) => _values[name] = value;
    }
}
