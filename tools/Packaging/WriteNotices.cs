// MSBuild compiles this file by itself, against .NET Standard 2.0.
#nullable enable
using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Microsoft.Build.Framework;

/// <summary>Collects the copyrights, licences and notices of restored packages. A missing licence fails it.</summary>
public sealed class WriteNotices : Microsoft.Build.Utilities.Task
{
    private static readonly Regex _noticeName =
        new(@"^(licen[cs]e|copying|notices?|third.?party.?notices)(\.txt|\.md)?$", RegexOptions.IgnoreCase);

    // Many packages have the same long texts, so each text stands once, under a number.
    private readonly List<string> _texts = new();

    /// <summary>Files or folders in the packages.</summary>
    [Required]
    public string[] Paths { get; set; } = Array.Empty<string>();

    /// <summary>The standard texts, named by their SPDX identifiers. Most packages have only the identifier.</summary>
    [Required]
    public string LicenceFolder { get; set; } = "";

    /// <summary>The SDK's folder <c>packs</c>. The SDK of a Linux distribution has the runtime there.</summary>
    [Required]
    public string SdkPacksFolder { get; set; } = "";

    [Required]
    public string OutputFile { get; set; } = "";

    public override bool Execute()
    {
        var output = new StringBuilder("This program contains code of the following packages.\n");
        var ofSdk = Paths.Where(path => path.StartsWith(SdkPacksFolder, StringComparison.Ordinal)).ToArray();
        foreach (var pack in ofSdk)
            DescribePackOfSdk(new DirectoryInfo(pack), output);
        var manifests = Paths.Except(ofSdk).Select(ManifestOf).Distinct();
        foreach (var manifest in manifests.OrderBy(path => path, StringComparer.Ordinal))
            Describe(manifest, output);
        if (Log.HasLoggedErrors)
            return false;
        for (var i = 0; i < _texts.Count; i++)
            output.Append($"\n==================== Text {i + 1} ====================\n\n{_texts[i]}\n");
        File.WriteAllText(OutputFile, output.ToString());
        return true;
    }

    private static string ManifestOf(string path)
    {
        for (var folder = new DirectoryInfo(path); folder is not null; folder = folder.Parent)
        {
            if (folder.Exists && folder.EnumerateFiles("*.nuspec").FirstOrDefault() is { } manifest)
                return manifest.FullName;
        }

        throw new FileNotFoundException($"{path} belongs to no package, so its licence is unknown.");
    }

    private void DescribePackOfSdk(DirectoryInfo pack, StringBuilder output)
    {
        output.Append($"\nPackage: {pack.Parent.Name} {pack.Name}\n");
        foreach (var file in new[] { "LICENSE.txt", "ThirdPartyNotices.txt" })
            output.Append($"  {file}: see text {NumberOf(Path.Combine(SdkPacksFolder, "..", file))}\n");
    }

    private void Describe(string manifest, StringBuilder output)
    {
        var folder = Path.GetDirectoryName(manifest);
        var fields = XDocument.Load(manifest).Descendants().ToLookup(field => field.Name.LocalName);
        var name = $"{ValueOf("id")} {ValueOf("version")}";
        var licence = ValueOf("license") ?? "unknown";
        var isFile = fields["license"].Any(field => field.Attribute("type")?.Value == "file");
        var terms = isFile ? Path.Combine(folder, licence) : Path.Combine(LicenceFolder, $"{licence}.txt");
        if (!File.Exists(terms))
        {
            Log.LogError($"The licence of {name} is {licence}, and there is no text of it at {terms}.");
            return;
        }

        output.Append($"\nPackage: {name}\n");
        output.Append($"  Copyright: {ValueOf("copyright") ?? ValueOf("authors")}\n");
        output.Append($"  Licence: {licence}, see text {NumberOf(terms)}\n");
        var notices = Directory.GetFiles(folder).Select(Path.GetFileName).Where(file => _noticeName.IsMatch(file));
        foreach (var file in notices.OrderBy(file => file, StringComparer.Ordinal))
            output.Append($"  {file}: see text {NumberOf(Path.Combine(folder, file))}\n");

        string? ValueOf(string field) => fields[field].FirstOrDefault()?.Value;
    }

    private int NumberOf(string file)
    {
        var text = File.ReadAllText(file).Replace("\r\n", "\n").Trim('\n');
        if (!_texts.Contains(text))
            _texts.Add(text);
        return _texts.IndexOf(text) + 1;
    }
}
