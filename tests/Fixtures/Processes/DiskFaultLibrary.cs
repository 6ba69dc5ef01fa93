using System.Diagnostics;

namespace RaftKv.Fixtures.Processes;

/// <summary>
/// Injects disk errors into another process by the preloaded library <c>diskfaults.c</c>, whose first lines list the
/// rules. Start the process with <see cref="Variables"/>, then change its faults at any time with <see cref="Set"/>.
/// </summary>
internal sealed class DiskFaultLibrary : IDisposable
{
    private const string RulesVariable = "DISKFAULTS_RULES";
    private static readonly Lazy<string> _library = new(Compile);
    private readonly string _rules = Path.GetTempFileName();

    /// <param name="folder">Only calls for this folder and what is below it can fail.</param>
    public DiskFaultLibrary(string folder) => Variables = new Dictionary<string, string>
    {
        ["LD_PRELOAD"] = _library.Value,
        ["DISKFAULTS_FOLDER"] = folder,
        [RulesVariable] = _rules,
    };

    /// <summary>Why the library cannot be used here; <see langword="null"/> when it can.</summary>
    public static string? Missing { get; } =
        !OperatingSystem.IsLinux() ? "Injecting disk errors needs Linux."
        : !IsOnPath("cc") ? "Injecting disk errors needs a C compiler named cc."
        : null;

    /// <summary>The environment variables for the process.</summary>
    public IReadOnlyDictionary<string, string> Variables { get; }

    /// <summary>
    /// Replaces all rules, for example by <c>"fsync EIO after 3"</c>. Without an argument nothing fails.
    /// </summary>
    public void Set(params string[] rules) => Replace(_rules, rules);

    /// <summary>Does what <see cref="Set"/> does, from within the process that has the faults.</summary>
    public static void SetHere(params string[] rules) =>
        Replace(Environment.GetEnvironmentVariable(RulesVariable)!, rules);

    public void Dispose() => File.Delete(_rules);

    private static void Replace(string file, string[] rules)
    {
        File.WriteAllLines(file + ".new", rules);
        File.Move(file + ".new", file, overwrite: true);
    }

    private static bool IsOnPath(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator).Any(folder => File.Exists(Path.Combine(folder, program)));

    private static string Compile()
    {
        var folder = Directory.CreateTempSubdirectory("raftkv-diskfaults-").FullName;
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Directory.Delete(folder, recursive: true);
        var source = Path.Combine(folder, "diskfaults.c");
        using (var resource = typeof(DiskFaultLibrary).Assembly.GetManifestResourceStream("diskfaults.c")!)
        using (var file = File.Create(source))
            resource.CopyTo(file);
        var library = Path.Combine(folder, "diskfaults.so");
        var compiler = Process.RunAndCaptureText("cc", ["-shared", "-fPIC", "-O2", "-o", library, source]);
        return compiler.ExitStatus.ExitCode == 0
            ? library
            : throw new InvalidOperationException($"cc cannot compile diskfaults.c:\n{compiler.StandardError}");
    }
}
