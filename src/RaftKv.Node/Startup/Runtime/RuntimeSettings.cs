using System.Globalization;
using Microsoft.Extensions.Logging;
using RaftKv.Hosting.Nodes;

namespace RaftKv.Node.Startup;

/// <summary>
/// Tells the operator which settings of the runtime are in force. The native program's runtime silently ignores the
/// prefix <c>COMPlus_</c>. We do not enforce such a limit: the store may have outgrown it.
/// </summary>
internal static class RuntimeSettings
{
    private const string Limit = "GCHeapHardLimit";
    private const string Percent = "GCHeapHardLimitPercent";

    /// <summary>Logs the garbage collector's settings, and warns of a heap limit that has no effect.</summary>
    public static void Log(ILogger log)
    {
        var settings = GC.GetConfigurationVariables();
        if (log.IsEnabled(LogLevel.Debug))
        {
            var text = string.Join(' ', settings.Select(setting => $"{setting.Key}={setting.Value}"));
            NodeLog.CollectorSettings(log, text);
        }

        var heapBytes = NodeMemory.LimitBytes;
        var machineBytes = CollectorSettings.MachineBytes;
        if (Warning(Limit, heapBytes, heapBytes, machineBytes, Variables.Read) is { } ofLimit)
            NodeLog.Remark(log, ofLimit);
        if (settings.GetValueOrDefault(Percent) is long percent
            && Warning(Percent, percent, heapBytes, machineBytes, Variables.Read) is { } ofPercent)
            NodeLog.Remark(log, ofPercent);
    }

    /// <summary>The warning of a limit that is set, but not in force; otherwise <see langword="null"/>.</summary>
    /// <param name="setting">The name of the variable, without its prefix.</param>
    /// <param name="inForce">The value that the runtime uses.</param>
    /// <param name="heapBytes">The memory that the heap may take.</param>
    /// <param name="machineBytes">The memory of the machine, or of the container.</param>
    /// <param name="read">Reads an environment variable.</param>
    public static string? Warning(
        string setting, long inForce, long heapBytes, long machineBytes, Func<string, string?> read)
    {
        var variable = read($"DOTNET_{setting}") is null ? $"COMPlus_{setting}" : $"DOTNET_{setting}";
        if (read(variable) is not { } value)
            return null;
        var digits = value.StartsWith("0x", StringComparison.OrdinalIgnoreCase) ? value[2..] : value;
        var isNumber = long.TryParse(digits, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var wanted);
        var given = $"{variable}={value}";
        if (isNumber && WhyNoLimit(setting, wanted, machineBytes) is { } reason)
            return $"{given} limits nothing: it is hexadecimal, and means {reason}.{AdviceForDecimal(setting, value)}";
        if (isNumber && (wanted == 0 || wanted == inForce))
            return null;

        var warning = $"{given} is not in force: the heap may take {heapBytes >> 20} MiB.";
        if (!isNumber)
            return $"{warning} Write only hexadecimal digits, without a unit.";
        var correct = $"DOTNET_{setting}={digits.Trim()}";
        return given == correct ? warning : $"{warning} If the store fits into that limit, write {correct}.";
    }

    private static string? WhyNoLimit(string setting, long wanted, long machineBytes)
    {
        if (setting == Percent)
            return wanted >= 100 ? $"{wanted} %" : null;
        // The figure for the machine is rounded.
        return wanted >> 20 > (machineBytes >> 20) + 1
            ? $"{wanted >> 20} MiB, but this machine or container has {machineBytes >> 20} MiB"
            : null;
    }

    private static string AdviceForDecimal(string setting, string value) =>
        long.TryParse(value, CultureInfo.InvariantCulture, out var meant)
            ? $" If you mean {meant} in decimal, and the store fits into that limit, write DOTNET_{setting}={meant:X}."
            : "";
}
