using System.Runtime.InteropServices;
using Mono.Cecil;
using RaftKv.Rigs;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Runtime;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>The simulator can patch the installed runtime, and implements every call that the patches need.</summary>
public sealed class RuntimeTests
{
    [ProgramFact]
    public void The_installed_runtime_can_be_patched() => Assert.True(File.Exists(PrivateRuntime.Prepare()));

    [ProgramFact]
    public void Every_simulated_call_has_a_method()
    {
        var methods = ProgramWorker.HookClasses
            .SelectMany(type => type.GetMethods()).Select(method => method.Name).ToHashSet();
        Assert.DoesNotContain(SystemCalls.Simulated, name => !methods.Contains(name));
        var hooks = RuntimeVersion.All.SelectMany(version => version.Hooks).Concat(MethodHook.All);
        Assert.DoesNotContain(hooks.Concat(MethodHook.OfCryptography), hook => !methods.Contains(hook.Slot));
    }

    /// <summary>They run before the first program. Those that are missing here do not matter for a server.</summary>
    [ProgramFact]
    public void Static_constructors_that_draw_random_numbers_are_known()
    {
        string[] harmless =
        [
            "System.Marvin, System.Private.CoreLib", // a constant on the simulator's runtime
            "System.Net.NetEventSource, System.Net.Quic", // programs do not get its native library
            "System.Threading.TimerQueue, System.Private.CoreLib", // replaced for each process
        ];
        var found = Directory.GetFiles(RuntimeEnvironment.GetRuntimeDirectory(), "System.*.dll")
            .SelectMany(file => TypesThatCall(file, HasChance)).Distinct().Except(harmless);
        Assert.Equal("", string.Join("; ", found.Except(ProgramWorker.TypesWithChance)));
    }

    /// <summary>Otherwise such a source would keep the listeners of the first process that uses it.</summary>
    [ProgramFact]
    public void Static_sources_of_telemetry_in_ASP_NET_Core_exist_before_the_first_program()
    {
        var folder = Path.GetDirectoryName(typeof(Microsoft.AspNetCore.Http.HttpContext).Assembly.Location)!;
        var found = Directory.GetFiles(folder, "*.dll").SelectMany(file => TypesThatCall(file, CreatesTelemetry));
        Assert.Equal("", string.Join("; ", found.Except(ProgramWorker.TypesWithChance)));
    }

    [ProgramFact]
    public void A_changed_runtime_is_refused_with_the_missing_names()
    {
        var folder = Directory.CreateTempSubdirectory("raftkv-runtime-").FullName;
        try
        {
            var core = ModuleDefinition.ReadModule(
                Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "System.Private.CoreLib.dll"));
            core.GetType("System.Threading.TimerQueue").Methods
                .Single(method => method.Name == "SetTimer").Name = "Arm";
            core.GetTypes().SelectMany(type => type.Methods)
                .First(method => method.PInvokeInfo?.EntryPoint == "SystemNative_FSync")
                .PInvokeInfo.EntryPoint = "SystemNative_FSyncAll";
            core.Attributes = ModuleAttributes.ILOnly;
            core.Write(Path.Combine(folder, "System.Private.CoreLib.dll"));
            var refusal = Assert.Throws<RuntimeChangedException>(() => RuntimePatcher.Patch(folder, folder));
            Assert.Contains("System.Threading.TimerQueue.SetTimer", refusal.Message, StringComparison.Ordinal);
            Assert.Contains("FSyncAll is new", refusal.Message, StringComparison.Ordinal);
            Assert.Contains("FSync no longer exists", refusal.Message, StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static bool HasChance(MethodReference called) => CreatesTelemetry(called)
        || called.DeclaringType.Name is "Random" or "RandomNumberGenerator"
        || called.Name is "NewGuid" or "GenerateSeed" or "get_Now" or "get_UtcNow" or "GetTimestamp" or "get_TickCount"
            or "get_TickCount64";

    private static bool CreatesTelemetry(MethodReference called) => (called.Name, called.DeclaringType.Name)
        is (".ctor", "DiagnosticListener" or "ActivitySource" or "Meter" or "SharedMeter");

    /// <summary>Returns the types whose static constructors make a certain kind of call.</summary>
    private static IEnumerable<string> TypesThatCall(string file, Func<MethodReference, bool> matches)
    {
        ModuleDefinition module;
        try
        {
            module = ModuleDefinition.ReadModule(file);
        }
        catch (BadImageFormatException)
        {
            yield break; // a native library
        }

        using (module)
        {
            foreach (var constructor in module.GetTypes().SelectMany(type => type.Methods)
                .Where(method => method is { HasBody: true, Name: ".cctor" }))
            {
                if (constructor.Body.Instructions.Select(each => each.Operand).OfType<MethodReference>().Any(matches))
                    yield return $"{constructor.DeclaringType.FullName.Replace('/', '+')}, {module.Assembly.Name.Name}";
            }
        }
    }
}
