using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.SystemTests.Seeds;

/// <summary>
/// A seed has the same events and the same trace in every culture. The programs run with invariant globalization, where
/// all cultures are equal. So these tests create a special culture, and start a process with all real cultures.
/// </summary>
public sealed class CultureTests
{
    [Fact]
    public void The_culture_of_the_process_does_not_change_a_trace()
    {
        var hostile = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        hostile.NumberFormat.NegativeSign = "minus ";
        hostile.NumberFormat.NumberDecimalSeparator = "·";
        hostile.DateTimeFormat.TimeSeparator = "·";
        hostile.TextInfo.ListSeparator = "·";
        Assert.Equal("minus 1·5", string.Create(hostile, $"{-1.5}"));
        Assert.Equal(Trace(CultureInfo.InvariantCulture), Trace(hostile));
    }

    [IcuFact]
    public void A_sweep_has_the_same_hash_with_and_without_cultures()
    {
        var program = Repository.ProgramOf("RaftKv.Sim");
        var invariant = File.ReadAllText(Path.ChangeExtension(program, "runtimeconfig.json"));
        var cultured = invariant.Replace(
            "\"System.Globalization.Invariant\": true", "\"System.Globalization.Invariant\": false");
        Assert.NotEqual(invariant, cultured);
        var file = Path.Combine(Path.GetTempPath(), $"{Path.GetRandomFileName()}.runtimeconfig.json");
        File.WriteAllText(file, cultured);
        try
        {
            Assert.Equal(
                SweepHash(Path.ChangeExtension(program, "runtimeconfig.json"), program), SweepHash(file, program));
        }
        finally
        {
            File.Delete(file);
        }
    }

    private static string Trace(CultureInfo culture)
    {
        var before = CultureInfo.CurrentCulture;
        CultureInfo.CurrentCulture = culture;
        try
        {
            using var trace = new StringWriter(CultureInfo.InvariantCulture);
            var result = Simulation.Run(Schedule.Of(7), trace);
            return $"{result.TraceHash:x32}\n{trace}";
        }
        finally
        {
            CultureInfo.CurrentCulture = before;
        }
    }

    private static string? SweepHash(string runtimeConfiguration, string program)
    {
        var start = new ProcessStartInfo("dotnet")
        {
            ArgumentList =
            {
                "exec", "--runtimeconfig", runtimeConfiguration, program, "sweep", "--seeds", "1..12", "--json",
            },
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["LANG"] = "tr_TR.UTF-8", ["LC_ALL"] = "tr_TR.UTF-8" },
        };
        var run = Process.RunAndCaptureText(start);
        Assert.True(run.ExitStatus.ExitCode == 0, run.StandardError);
        return JsonElement.Parse(run.StandardOutput.TrimEnd().Split('\n')[^1]).GetProperty("hash").GetString();
    }
}

/// <summary>A test that needs cultures; skipped on a Linux without ICU.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class IcuFactAttribute : FactAttribute
{
    public IcuFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) =>
        Skip = !OperatingSystem.IsLinux()
        || Enumerable.Range(60, 60).Any(version => NativeLibrary.TryLoad($"libicuuc.so.{version}", out _))
        ? null
        : "ICU is not installed.";
}
