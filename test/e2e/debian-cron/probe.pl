#!/usr/bin/perl
# Records what this process observes in /run/out/NAME, where NAME is its first argument. It is
# written in Perl, because Node and the shells change signal dispositions when they start.
use strict;

sub content {
  local $/;
  open(my $file, "<", $_[0]) or return "";
  return <$file>;
}

sub kind {
  my $path = "/proc/self/fd/$_[0]";
  return -p $path ? "pipe" : -S _ ? "socket" : -f _ ? "file" : readlink($path);
}

my $name = shift;
my %seen = map { ("descriptor $_", kind($_)) } grep { -e "/proc/self/fd/$_" } 0 .. 255;
my %status = content("/proc/self/status") =~ /^(\w+):\s*(.*)$/mg;
my $session = (split / /, content("/proc/self/stat"))[5];
%seen = (
  %seen,
  (map { ("variable $_", $ENV{$_}) } keys %ENV),
  "arguments" => join("", map { "[$_]" } @ARGV),
  "input" => do { local $/; scalar <STDIN> },
  "directory" => readlink("/proc/self/cwd"),
  "user" => $status{Uid},
  "group" => $status{Gid},
  "groups" => join(" ", sort keys %{ { map { ($_, 1) } split / /, $) } }),
  "capabilities" => $status{CapEff},
  "no new privileges" => $status{NoNewPrivs},
  "umask" => $status{Umask},
  "ignored signals" => $status{SigIgn},
  "blocked signals" => $status{SigBlk},
  "priority" => getpriority(0, 0),
  "open files" => content("/proc/self/limits") =~ /^Max open files\s+(\w+)/m,
  "terminal" => open(my $terminal, "<", "/dev/tty") ? "yes" : "no",
  "own session" => $session > 1 ? "yes" : "no",
);
open(my $out, ">", "/run/out/.$name.$$") or die $!;
print $out join("\0", %seen);
close $out;
rename("/run/out/.$name.$$", "/run/out/$name") or die $!;
