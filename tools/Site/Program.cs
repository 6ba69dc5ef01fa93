using System.Diagnostics;
using RaftKv.Site;

if (args.Length > 0 || !File.Exists("RaftKv.sln"))
{
    Console.Error.WriteLine("Run `dotnet run --project tools/Site` in the root of the clone.");
    return 2;
}

const string Source = "artifacts/site-source";
foreach (var earlier in ((string[])[Source, "artifacts/site"]).Where(Directory.Exists))
    Directory.Delete(earlier, recursive: true);
// A sample's folder may also have the data and the keys of a trial.
var tracked = await Process.RunAndCaptureTextAsync("git", ["ls-files", "-z"]);
if (tracked.ExitStatus.ExitCode != 0)
{
    Console.Error.Write($"The site needs a clone of git: {tracked.StandardError}");
    return 2;
}

new Pages(Source, tracked.StandardOutput.Split('\0')).Write();

var docfx = await Process.RunAsync(
    "dotnet", ["tool", "exec", "docfx@2.81.0", "--yes", "--", "tools/Site/docfx.json", "--warningsAsErrors"]);
if (docfx.ExitCode != 0)
    return 1;
Console.WriteLine("The site is in artifacts/site. To read it: dotnet tool exec docfx -- serve artifacts/site");
return 0;
