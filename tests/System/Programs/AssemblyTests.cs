using Mono.Cecil;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Runtime;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>A program gets the assemblies that the real host would give it, and all of its own are rewritten.</summary>
public sealed class AssemblyTests
{
    private const string Abstractions = "Microsoft.Extensions.DependencyInjection.Abstractions";

    /// <summary>The type of builder.Services must be the same for the program and for ASP.NET Core.</summary>
    [ProgramFact]
    public void A_newer_package_replaces_an_assembly_of_the_framework_for_all_programs()
    {
        using var newer = Compile("""
            using Microsoft.Extensions.DependencyInjection;

            var builder = WebApplication.CreateBuilder();
            builder.Services.AddSingleton("a service");
            var version = typeof(IServiceCollection).Assembly.GetName().Version!;
            return builder.Build().Services.GetService<string>() is not null && version.Major == 12 ? 0 : 1;
            """);
        using var plain = new TemporaryDirectory();
        foreach (var file in Directory.GetFiles(Path.GetDirectoryName(newer.Assembly)!, "program.*"))
            File.Copy(file, plain.File(Path.GetFileName(file)));
        WriteWithVersion(
            typeof(Microsoft.Extensions.DependencyInjection.IServiceCollection).Assembly.Location,
            Beside(newer, Abstractions), new Version(12, 0, 0, 0));

        var options = new ProgramOptions
        {
            Program = plain.File("program.dll"),
            Client = newer.Assembly,
            Nodes = 1,
            Faults = FaultKinds.None,
        };

        Assert.Null(OrdinaryPrograms.Run(options, 1).Single().Violation);
    }

    /// <summary>
    /// The folder of a test project with a web service lacks the worker's packages that ASP.NET Core contains, except
    /// for those that are newer.
    /// </summary>
    [ProgramFact]
    public void A_worker_runs_from_the_folder_of_a_test_that_has_ASP_NET_Core()
    {
        using var worker = Compile("""
            return Microsoft.Extensions.Hosting.Host.CreateApplicationBuilder().Services.Count > 0 ? 0 : 1;
            """);
        File.Copy(
            typeof(Microsoft.Extensions.DependencyInjection.IServiceCollection).Assembly.Location,
            Beside(worker, Abstractions));
        File.WriteAllText(Path.ChangeExtension(worker.Assembly, ".runtimeconfig.json"), """
            { "runtimeOptions": { "framework": { "name": "Microsoft.NETCore.App", "version": "11.0.0" } } }
            """);
        WriteDependencies(worker, "program", Abstractions, "Microsoft.Extensions.Hosting");
        var options = new ProgramOptions { Program = worker.Assembly, Nodes = 1, Faults = FaultKinds.None };

        Assert.Null(OrdinaryPrograms.Run(options, 1).Single().Violation);
    }

    /// <summary>The framework loads the type, and the two programs have different assemblies of that name.</summary>
    [ProgramFact]
    public void An_assembly_that_is_loaded_by_name_is_rewritten_and_belongs_to_its_program()
    {
        const string Text = """
            using System.ComponentModel;

            var type = TypeDescriptor.GetConverter(typeof(Order)).GetType();
            var plugin = Type.GetType("RaftKv.Programs.Statics+Generic`1, Programs")!.MakeGenericType(typeof(Uri));
            var count = plugin.GetProperty("Count")!;
            count.SetValue(null, (int)count.GetValue(null)! + 1);
            Console.WriteLine($"{count.GetValue(null)} {plugin.Assembly.GetName().Version} {type.Assembly.Location}");
            return (int)count.GetValue(null)! == 1 && plugin.Assembly.GetName().Version!.Major == int.Parse(args[0])
                && type == typeof(OrderConverter) ? 0 : 1;

            [TypeConverter("OrderConverter, program")]
            class Order;

            class OrderConverter : TypeConverter;
            """;
        using PageProgram first = Compile(Text), second = Compile(Text);
        var plugin = Path.Combine(AppContext.BaseDirectory, "Programs.dll");
        WriteWithVersion(plugin, Beside(first, "Programs"), new Version(1, 0));
        WriteWithVersion(plugin, Beside(second, "Programs"), new Version(2, 0));

        var options = new ProgramOptions
        {
            Program = first.Assembly,
            Arguments = "1",
            Client = second.Assembly,
            ClientArguments = "2",
            Faults = FaultKinds.None,
        };

        Assert.All(OrdinaryPrograms.Run(options, 1, 2), result => Assert.Null(result.Violation));
    }

    [ProgramFact]
    public void Only_changed_assemblies_are_rewritten()
    {
        using var directory = new TemporaryDirectory();
        var (program, library) = (directory.File("Programs.dll"), directory.File("RaftKv.Platform.dll"));
        File.Copy(Path.Combine(AppContext.BaseDirectory, "Programs.dll"), program);
        File.Copy(typeof(Platform.NodeLoop).Assembly.Location, library);
        File.WriteAllText(directory.File("native.dll"), "no assembly");
        var frameworks = PrivateRuntime.FrameworksOf(PrivateRuntime.Prepare());
        var before = Copies();

        WriteWithVersion(program, program, new Version(7, 0));
        var after = Copies();

        Assert.Equal(["Programs.dll", "RaftKv.Platform.dll"], after.Keys.Order());
        Assert.NotEqual(before["Programs.dll"].Target, after["Programs.dll"].Target);
        Assert.Equal(before["RaftKv.Platform.dll"], after["RaftKv.Platform.dll"]);

        Dictionary<string, (string Target, DateTime Written)> Copies() =>
            new DirectoryInfo(ProgramCopy.Prepare(program, frameworks).Folder).GetFiles("*.dll").ToDictionary(
                link => link.Name, link => (link.LinkTarget!, File.GetLastWriteTimeUtc(link.LinkTarget!)));
    }

    [ProgramFact]
    public void A_folder_of_the_cache_is_made_once_and_never_seen_half_full()
    {
        var (name, fills) = ($"test-{Guid.NewGuid():N}", 0);
        Assert.Throws<InvalidDataException>(() => Cache.Folder(name, _ => throw new InvalidDataException()));
        try
        {
            Parallel.For(0, 4, _ => Assert.Equal(2, Directory.GetFiles(Cache.Folder(name, Fill)).Length));
            Assert.Equal(1, fills);
        }
        finally
        {
            Directory.Delete(Path.Combine(Cache.Root, name), recursive: true);
        }

        void Fill(string folder)
        {
            Interlocked.Increment(ref fills);
            File.WriteAllText(Path.Combine(folder, "first"), "");
            Thread.Sleep(200);
            File.WriteAllText(Path.Combine(folder, "second"), "");
        }
    }

    [ProgramFact]
    public void A_program_passes_a_string_to_a_simulated_function_of_the_C_library()
    {
        using var program = Compile("""
            using System.Runtime.InteropServices;

            File.WriteAllText("/present", "");
            return open("/present", 0) >= 0 && open("/absent", 0) < 0 ? 0 : 1;

            [DllImport("libc")]
            static extern int open(string path, int flags);
            """);
        var options = new ProgramOptions { Program = program.Assembly, Nodes = 1, Faults = FaultKinds.None };

        Assert.Null(OrdinaryPrograms.Run(options, 1).Single().Violation);
    }

    private static string Beside(PageProgram program, string name) =>
        Path.Combine(Path.GetDirectoryName(program.Assembly)!, $"{name}.dll");

    /// <summary>Writes a deps.json in which each library has one assembly of its name.</summary>
    private static void WriteDependencies(PageProgram program, params string[] names)
    {
        var targets = names.Select(name => $$"""
            "{{name}}/1.0.0": { "runtime": { "{{name}}.dll": {} } }
            """);
        var libraries = names.Select(name => $$"""
            "{{name}}/1.0.0": { "type": "project", "serviceable": false, "sha512": "" }
            """);
        File.WriteAllText(Path.ChangeExtension(program.Assembly, ".deps.json"), $$"""
            {
              "runtimeTarget": { "name": "net" },
              "targets": { "net": { {{string.Join(',', targets)}} } },
              "libraries": { {{string.Join(',', libraries)}} }
            }
            """);
    }

    private static void WriteWithVersion(string source, string target, Version version)
    {
        using var resolver = new DefaultAssemblyResolver();
        using var module = ModuleDefinition.ReadModule(source, new() { InMemory = true, AssemblyResolver = resolver });
        module.Assembly.Name.Version = version;
        (module.Architecture, module.Attributes) = (TargetArchitecture.I386, ModuleAttributes.ILOnly);
        module.Write(target);
    }

    private static PageProgram Compile(string text)
    {
        var program = new PageProgram(text);
        Assert.Equal("", program.Compile());
        File.Copy(
            Path.Combine(AppContext.BaseDirectory, "Programs.runtimeconfig.json"),
            Path.ChangeExtension(program.Assembly, ".runtimeconfig.json"));
        return program;
    }
}
