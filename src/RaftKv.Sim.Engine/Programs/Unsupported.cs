using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>Tells the user which feature the simulator lacks, which code needs it, and what to do.</summary>
internal static class Unsupported
{
    private const string Fake = "Put it behind an interface, and let a setting choose another implementation in tests.";

    private static readonly (string[] Functions, string Feature, string Advice)[] _features =
    [
        (["ForkAndExecProcess", "Kill", "WaitIdAnyExitedNoHangNoWait", "WaitPidExitedNoHang"], "other processes",
            "Run a .NET program as a service of its own, or let a setting skip this step in tests."),
        (["MMap", "ShmOpen", "ShmUnlink", "MemfdCreate"], "memory-mapped files",
            "Use FileStream or RandomAccess. Many libraries have a setting for that."),
        (["Pipe", "FcntlGetPipeSz", "FcntlSetPipeSz", "MkFifo", "GetPeerID"], "pipes", "Use TCP on localhost."),
        (["SymLink", "Link"], "links between files", "Copy or move the file."),
        (["ReadStdin"], "reading keys from a terminal", "Pass the input as arguments."),
        (["SendFile"], "Socket.SendFile", "Read the file, and send its bytes."),
        (["Select"], "Socket.Select", "Use Socket.Poll or the asynchronous methods."),
    ];

    private static readonly List<string> _notes = [];

    /// <summary>Fails the seed, because the program calls a native function.</summary>
    public static Exception FailAt(string function) =>
        Array.Find(_features, entry => entry.Functions.Contains(function)) is (not null, var feature, var advice)
            ? Fail($"{feature} ({function})", advice)
            : Fail($"the native function {function}", Fake);

    /// <summary>Fails the seed.</summary>
    /// <returns>The exception that ends the program's call.</returns>
    public static Exception Fail(string feature, string advice)
    {
        var process = ProgramProcess.Current;
        process.ThrowIfEnded();
        var failure = new UnsupportedProgramException(Describe(feature, advice));
        process.Scheduler.Fail(process.Loop, failure);
        return failure;
    }

    /// <summary>
    /// Records that the program was refused something that real machines may lack, too. Many programs can do without
    /// it. If the seed fails, its message has the note.
    /// </summary>
    public static void Note(string feature, string advice)
    {
        var process = ProgramProcess.Current;
        if (process.HasEnded || process.Host.IsRedis
            || _notes.Exists(note => note.Contains($"support {feature}. ", StringComparison.Ordinal)))
            return;
        _notes.Add($"{process.Host.Node.Name} got an error, because {Describe(feature, advice)}");
        if (process.Scheduler.Trace.IsRecording)
            process.Scheduler.Remark(process.Loop, TraceKind.Output, $"the simulator does not support {feature}");
    }

    /// <summary>Adds a hint to the message of the seed, if it fails.</summary>
    /// <param name="text">The hint.</param>
    /// <param name="example">Follows the text. Only the first example for a text is kept.</param>
    public static void Hint(string text, string example = "")
    {
        if (!_notes.Exists(note => note.StartsWith(text, StringComparison.Ordinal)))
            _notes.Add(text + example);
    }

    /// <summary>Treats a native library as one that is not installed.</summary>
    public static DllNotFoundException MissingLibrary(string library)
    {
        Note($"the native library {library}", $"Choose a managed implementation, if the package has one. {Fake}");
        return new DllNotFoundException($"Unable to load shared library '{library}': the simulator does not run it.");
    }

    /// <summary>Adds the notes of a seed to its failure, and forgets them.</summary>
    public static SeedResult WithNotes(SeedResult result)
    {
        var notes = string.Concat(_notes.Select(note => $"\nNote: {note}"));
        _notes.Clear();
        return result.Verdict == SeedVerdict.Failed ? result with { Violation = result.Violation + notes } : result;
    }

    private static string Describe(string feature, string advice) =>
        $"the simulator does not support {feature}. {advice} The caller is\n{ProcessCalls.Callers()}";
}
